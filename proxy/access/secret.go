package access

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/crypto/bcrypt"
)

const (
	// tokenPrefix makes tokens recognisable for people and for secret scanners.
	tokenPrefix = "ul_"
	// tokenBytes is the random part of a token.
	tokenBytes = 32
	// idBytes is the part of a token's hash that is its ID.
	idBytes = 8
	// passwordCost makes the check of a password take about 0.1 s.
	passwordCost = 11
	// minPassword and maxPassword are the limits in bytes. bcrypt ignores further ones.
	minPassword, maxPassword = 12, 72
)

// newToken returns a new token.
func newToken() string { return tokenPrefix + randomHex(tokenBytes) }

// randomHex returns n random bytes in hexadecimal.
func randomHex(n int) string {
	random := make([]byte, n)
	_, _ = rand.Read(random) // never returns an error
	return hex.EncodeToString(random)
}

// looksLikeToken reports whether a secret has the form of a token.
func looksLikeToken(secret string) bool {
	return len(secret) == len(tokenPrefix)+2*tokenBytes && strings.HasPrefix(secret, tokenPrefix)
}

// hashSecret returns the hash of a token. Random secrets need no slow hash.
func hashSecret(secret string) []byte {
	hash := sha256.Sum256([]byte(secret))
	return hash[:]
}

// idOf returns the ID of the token with this hash.
func idOf(hash []byte) string { return hex.EncodeToString(hash[:idBytes]) }

// hashPassword checks the length of a password and returns its hash.
func hashPassword(password string) ([]byte, error) {
	switch {
	case len(password) < minPassword || len(password) > maxPassword:
		return nil, fmt.Errorf("password: must have %d to %d bytes", minPassword, maxPassword)
	case strings.HasPrefix(password, tokenPrefix):
		return nil, fmt.Errorf("password: must not begin as tokens do, with %s", tokenPrefix)
	}
	hash, err := bcrypt.GenerateFromPassword([]byte(password), passwordCost)
	if err != nil {
		return nil, errors.New("password: cannot be hashed")
	}
	return hash, nil
}
