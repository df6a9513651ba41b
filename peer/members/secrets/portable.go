package secrets

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/link"
)

// SealPortable is Seal for data that leaves the cluster without its data keys. Every cluster that
// has, or has had, the current secret can open it.
func (s *Secrets) SealPortable(place string, plain []byte) ([]byte, error) {
	sealer, err := deriveSealer(s.active.Load().Secrets[0], seal.Exports)
	if err != nil {
		return nil, err
	}
	return sealer.Seal(place, plain), nil
}

// OpenPortable decrypts the result of SealPortable. The error matches seal.ErrSealed.
func (s *Secrets) OpenPortable(place string, sealed []byte) ([]byte, error) {
	for _, secret := range s.active.Load().Secrets {
		sealer, err := deriveSealer(secret, seal.Exports)
		if err != nil {
			return nil, err
		}
		if plain, err := sealer.Open(place, sealed); err == nil {
			return plain, nil
		}
	}
	return nil, fmt.Errorf("open %s: %w", place, seal.ErrSealed)
}

// Mark identifies the cluster's current secret, without revealing it.
func (s *Secrets) Mark() string {
	return link.Fingerprint(s.active.Load().Secrets[0])
}

// Code returns the HMAC-SHA256 of a text under the secret with a mark. It returns nil if the
// cluster has never had that secret.
func (s *Secrets) Code(mark string, text []byte) []byte {
	for _, secret := range s.active.Load().Secrets {
		if key, err := seal.Derive(secret, seal.SnapshotMACs); err == nil &&
			link.Fingerprint(secret) == mark {
			code := hmac.New(sha256.New, key)
			code.Write(text)
			return code.Sum(nil)
		}
	}
	return nil
}

// Digest returns a digest by which members compare a token. It survives a change of the secret.
// Without the cluster's first secret, it is of no use for guessing the token.
func (s *Secrets) Digest(token string) string {
	key, _ := seal.Derive(s.First(), seal.Digests) // newRing has checked the secret
	code := hmac.New(sha256.New, key)
	code.Write([]byte(token))
	return fmt.Sprintf("%x", code.Sum(nil)[:8])
}
