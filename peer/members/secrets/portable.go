package secrets

import (
	"fmt"

	"github.com/underlay/underlay/internal/seal"
)

// SealPortable is Seal for data that leaves the cluster without its data keys. Every cluster that
// has, or has had, the current secret can open it.
func (s *Secrets) SealPortable(place string, plain []byte) ([]byte, error) {
	sealer, err := derived(s.now.Load().Secrets[0], seal.Exports)
	if err != nil {
		return nil, err
	}
	return sealer.Seal(place, plain), nil
}

// OpenPortable decrypts the result of SealPortable. The error matches seal.ErrSealed.
func (s *Secrets) OpenPortable(place string, sealed []byte) ([]byte, error) {
	for _, secret := range s.now.Load().Secrets {
		sealer, err := derived(secret, seal.Exports)
		if err != nil {
			return nil, err
		}
		if plain, err := sealer.Open(place, sealed); err == nil {
			return plain, nil
		}
	}
	return nil, fmt.Errorf("open %s: %w", place, seal.ErrSealed)
}
