package access

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"runtime"
	"sync"
	"time"

	"golang.org/x/crypto/bcrypt"
	"golang.org/x/sync/singleflight"
)

const (
	// rememberFor is the time for which a correct password is not checked again.
	rememberFor = 5 * time.Minute
	// unknownHash replaces the hash of an unknown user, so that the response takes as long. It has no
	// known password.
	unknownHash = "$2a$11$HdvXNe7stP/F3.iVYG3wCOg7nmQ5FrwAWs6CQ6k/DuVIhWkfkAZAi"
	// maxRemembered is the largest number of remembered passwords.
	maxRemembered = 1024
)

// passwords checks passwords. bcrypt is slow on purpose, so it remembers correct ones, as keyed
// hashes. The key never leaves the process.
type passwords struct {
	key    []byte
	checks singleflight.Group
	slots  chan struct{} // limits the number of busy CPUs

	mu   sync.Mutex
	good map[string]time.Time
}

func newPasswords() *passwords {
	p := &passwords{key: make([]byte, 32), slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		good: make(map[string]time.Time)}
	_, _ = rand.Read(p.key) // never returns an error
	return p
}

// mark returns the keyed hash of a user, the stored hash and a password. It changes with the stored
// hash.
func (p *passwords) mark(user string, hash []byte, password string) string {
	mac := hmac.New(sha256.New, p.key)
	for _, part := range []string{user, string(hash), password} {
		sum := sha256.Sum256([]byte(part)) // of a fixed length, so that the parts are unambiguous
		mac.Write(sum[:])
	}
	return string(mac.Sum(nil))
}

// group returns the group of a name, for the limit of attempts. Clients cannot choose it.
func (p *passwords) group(user string) byte { return p.mark(user, nil, "")[0] }

// remembered reports whether a mark belongs to a recent correct password.
func (p *passwords) remembered(mark string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, ok := p.good[mark]
	return ok && now.Sub(at) < rememberFor
}

// verdict is the result of a check.
type verdict int

const (
	wrong verdict = iota
	right
	unchecked // refused by the limit of attempts
)

// verify compares a password with a hash, which is nil for an unknown user. Concurrent calls with
// the same mark share one comparison. It calls may first, and compares nothing if that returns
// false.
func (p *passwords) verify(mark string, hash []byte, password string, may func() bool) verdict {
	found, _, _ := p.checks.Do(mark, func() (any, error) {
		if !may() {
			return unchecked, nil
		}
		p.slots <- struct{}{}
		defer func() { <-p.slots }()
		// bcrypt ignores the rest of a longer password.
		known := hash != nil && len(password) <= maxPassword
		if !known {
			hash = []byte(unknownHash)
		}
		if bcrypt.CompareHashAndPassword(hash, []byte(password)) != nil || !known {
			return wrong, nil
		}
		p.remember(mark)
		return right, nil
	})
	return found.(verdict)
}

func (p *passwords) remember(mark string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.good) >= maxRemembered {
		clear(p.good)
	}
	p.good[mark] = time.Now()
}
