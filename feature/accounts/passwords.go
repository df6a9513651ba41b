package accounts

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/sync/singleflight"
)

const (
	// passwordCost makes a password check take about 0.1 s.
	passwordCost = 11
	// minPassword and maxPassword are the limits in bytes. bcrypt ignores any further bytes.
	minPassword, maxPassword = 12, 72
	passwordCacheTTL         = 5 * time.Minute
	// unknownHash is a dummy bcrypt hash, with a format verb for the cost. Checking an unknown user
	// against it takes as long as checking a real user. No password is known to match it.
	unknownHash        = "$2a$%02d$HdvXNe7stP/F3.iVYG3wCOg7nmQ5FrwAWs6CQ6k/DuVIhWkfkAZAi"
	maxCachedPasswords = 1024
)

// hash checks the length of a password and returns its hash.
func (p *passwords) hash(password string) ([]byte, error) {
	switch {
	case len(password) < minPassword || len(password) > maxPassword:
		return nil, fmt.Errorf("password: must have %d to %d bytes", minPassword, maxPassword)
	case strings.HasPrefix(password, tokenPrefix):
		return nil, fmt.Errorf("password: must not begin as tokens do, with %s", tokenPrefix)
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), p.cost)
	if err != nil {
		return nil, errors.New("password: cannot be hashed")
	}
	return hash, nil
}

// passwords checks passwords. bcrypt is slow on purpose, so correct passwords are cached, as keyed
// hashes. The key never leaves the process.
type passwords struct {
	cost      int    // the bcrypt cost of new hashes
	dummyHash []byte // the dummy hash for unknown users, see unknownHash
	key       []byte
	checks    singleflight.Group
	// slots is a semaphore that limits concurrent bcrypt comparisons.
	slots chan struct{}
	// verified caches when each correct password was verified. Its keys come from cacheKey.
	verified *lru.Cache[string, time.Time]
}

func newPasswords(cost int) *passwords {
	p := &passwords{cost: cost, dummyHash: fmt.Appendf(nil, unknownHash, cost), key: make([]byte, 32),
		slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))}
	p.verified, _ = lru.New[string, time.Time](maxCachedPasswords) // fails only if the size is 0
	_, _ = rand.Read(p.key)                                        // never returns an error
	return p
}

// cacheKey returns the cache key of a password: an HMAC of the user's name, the stored hash and the
// password. A new stored hash thus invalidates the cached entry.
func (p *passwords) cacheKey(user string, hash []byte, password string) string {
	mac := hmac.New(sha256.New, p.key)
	for _, part := range []string{user, string(hash), password} {
		// Hashing each part to a fixed length keeps the concatenation unambiguous.
		sum := sha256.Sum256([]byte(part))
		mac.Write(sum[:])
	}
	return string(mac.Sum(nil))
}

// group maps a user name to one of 256 groups for rate limiting. It uses a keyed hash, so clients
// cannot predict the group of a name.
func (p *passwords) group(user string) byte { return p.cacheKey(user, nil, "")[0] }

// matches compares a password with a hash, which is nil for an unknown user.
func (p *passwords) matches(hash []byte, password string) bool {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	// A password above maxPassword never matches, because bcrypt would ignore its last bytes.
	known := hash != nil && len(password) <= maxPassword
	if !known {
		hash = p.dummyHash
	}
	return bcrypt.CompareHashAndPassword(hash, []byte(password)) == nil && known
}

// checkPassword refuses a wrong password of a user. Concurrent calls with the same password share
// one comparison, and count as one attempt.
func (g *Guard) checkPassword(r *http.Request, name string, hash []byte, password string) *refusal {
	p := g.passwords
	mark := p.cacheKey(name, hash, password)
	if at, ok := p.verified.Get(mark); ok && time.Since(at) < passwordCacheTTL {
		return nil
	}
	result, _, _ := p.checks.Do(mark, func() (any, error) {
		sender := limiterKey{addressOf(r), "password", p.group(name)}
		wait, first := g.attempts.take(sender)
		if wait > 0 {
			return tooManyAttempts(attemptPause), nil
		}
		if !p.matches(hash, password) {
			return g.refuseWrong(r, sender, first, "wrong user or password"), nil
		}
		g.attempts.refund(sender)
		p.verified.Add(mark, time.Now())
		return nil, nil
	})
	fault, _ := result.(*refusal)
	return fault
}
