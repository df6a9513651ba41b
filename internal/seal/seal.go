// Package seal encrypts secrets that the peers of a cluster share, such as private keys and
// passwords in the log, the state, snapshots and backups. Package secrets has the keys.
package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
)

// version is the first byte of all sealed data. It means AES-256-GCM, and a random nonce of 12
// bytes before the ciphertext. Keys are derived by HKDF-SHA256 (RFC 5869) or random.
const version = 1

// The purposes of keys that are derived from a secret.
const (
	Values       = "underlay sealed values 1"  // the first data key of a cluster
	DataKeys     = "underlay data keys 1"      // seals the data keys themselves
	Exports      = "underlay exports 1"        // seals data that other clusters with the secret can open
	Fingerprint  = "underlay secret mark 1"    // identifies the secret, and is public
	SnapshotMACs = "underlay snapshot codes 1" // authenticates the snapshots of backups
	Digests      = "underlay digests 1"        // lets members compare their tokens
)

// ErrSealed reports data that cannot be opened. It is damaged, or was sealed for another place or
// with another secret.
var ErrSealed = errors.New("sealed data cannot be opened with this cluster's secret")

// Sealer seals and opens data. Any goroutine may use it.
type Sealer struct{ aead cipher.AEAD }

// KeyLen is the length of a key in bytes.
const KeyLen = 32

// Derive returns the key of a secret for one purpose.
func Derive(secret []byte, purpose string) ([]byte, error) {
	if len(secret) < 16 {
		return nil, fmt.Errorf("derive a key: a secret of %d bytes is too short", len(secret))
	}
	key, err := hkdf.Key(sha256.New, secret, nil, purpose, KeyLen)
	if err != nil {
		return nil, fmt.Errorf("derive a key: %w", err)
	}
	return key, nil
}

// New returns the sealer of a key.
func New(key []byte) (*Sealer, error) {
	if len(key) != KeyLen {
		return nil, fmt.Errorf("make the sealing cipher: a key of %d bytes, want %d", len(key), KeyLen)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("make the sealing cipher: %w", err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		return nil, fmt.Errorf("make the sealing cipher: %w", err)
	}
	return &Sealer{aead}, nil
}

// Seal encrypts plain for one place, such as the key of a value. It cannot be opened for another
// place.
func (s *Sealer) Seal(place string, plain []byte) []byte {
	sealed := make([]byte, 1+s.aead.NonceSize(), 1+s.aead.NonceSize()+len(plain)+s.aead.Overhead())
	sealed[0] = version
	nonce := sealed[1:]
	_, _ = rand.Read(nonce) // never fails: it crashes the process instead
	return s.aead.Seal(sealed, nonce, plain, associatedData(place))
}

// Open decrypts the output of Seal for the same place. The error matches ErrSealed.
func (s *Sealer) Open(place string, sealed []byte) ([]byte, error) {
	n := 1 + s.aead.NonceSize()
	if len(sealed) < n || sealed[0] != version {
		return nil, fmt.Errorf("open %s: %w", place, ErrSealed)
	}
	plain, err := s.aead.Open(nil, sealed[1:n], sealed[n:], associatedData(place))
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", place, ErrSealed)
	}
	return plain, nil
}

func associatedData(place string) []byte { return append([]byte{version}, place...) }
