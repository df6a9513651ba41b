package secrets

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/underlay/underlay/internal/seal"
)

// ring holds the secrets and data keys of a cluster. It is immutable.
type ring struct {
	// Secrets are all secrets that the cluster has had, the current one first.
	Secrets [][]byte `json:"secrets"`
	// OldInUse is the number of earlier secrets that members may not have replaced yet.
	OldInUse int `json:"late,omitempty"`
	// Keys are the data keys. The first one seals new values, and each opens older ones.
	Keys [][]byte `json:"keys"`
	// Offered marks a first secret that release 0.8 took from this peer's settings, and that the
	// cluster has not adopted. It is only read.
	Offered bool `json:"offered,omitempty"`
}

// newRing returns the ring of a cluster that has had one secret. Its data key is derived from that
// secret, because members of releases before 0.3 know no other.
func newRing(secret []byte) (ring, error) {
	key, err := seal.Derive(secret, seal.Values)
	if err != nil {
		return ring{}, err
	}
	return ring{Secrets: [][]byte{secret}, Keys: [][]byte{key}}, nil
}

// rotated returns the ring with a new secret and a new data key.
func (r ring) rotated(secret []byte) (ring, error) {
	first, err := newRing(secret) // a new member seals with its key until it has the ring
	if err != nil {
		return ring{}, err
	}
	key := make([]byte, seal.KeyLen)
	_, _ = rand.Read(key) // never fails: it crashes the process instead
	return ring{
		Secrets: append(first.Secrets, r.Secrets...), OldInUse: r.OldInUse + 1,
		Keys: append([][]byte{key, first.Keys[0]}, r.Keys...),
	}, nil
}

// withoutOffer returns the ring without an offered secret.
func (r ring) withoutOffer() ring {
	if r.Offered {
		r.Secrets = r.Secrets[1:]
		r.OldInUse--
		r.Offered = false
	}
	return r
}

// position returns the position of a secret in the ring, or -1.
func (r ring) position(secret []byte) int { return position(r.Secrets, secret) }

func position(all [][]byte, one []byte) int {
	return slices.IndexFunc(all, func(b []byte) bool { return bytes.Equal(b, one) })
}

// sealedRing is a ring in the replicated state and in backups: sealed with the current secret, and
// with the earlier secrets that members may still use.
type sealedRing struct {
	Sealed [][]byte `json:"sealed"`
}

func (r ring) wrap() (sr sealedRing, err error) {
	plain, err := json.Marshal(r)
	if err != nil {
		return sr, fmt.Errorf("encode the data keys: %w", err)
	}
	for _, secret := range r.Secrets[:1+r.OldInUse] {
		s, err := deriveSealer(secret, seal.DataKeys)
		if err != nil {
			return sr, err
		}
		sr.Sealed = append(sr.Sealed, s.Seal(ringKey, plain))
	}
	return sr, nil
}

// errOtherSecret reports a ring that none of this peer's secrets opens.
var errOtherSecret = errors.New("the data keys of the cluster are sealed with another secret; " +
	"put the current one into cluster.secret")

// open returns the ring, if one of the secrets opens it.
func (sr sealedRing) open(secrets [][]byte) (r ring, err error) {
	for _, secret := range secrets {
		s, err := deriveSealer(secret, seal.DataKeys)
		if err != nil {
			return r, err
		}
		for _, sealed := range sr.Sealed {
			if plain, err := s.Open(ringKey, sealed); err == nil {
				err = json.Unmarshal(plain, &r)
				return r, err
			}
		}
	}
	return r, errOtherSecret
}

// deriveSealer returns the sealer of a secret for one purpose.
func deriveSealer(secret []byte, purpose string) (*seal.Sealer, error) {
	key, err := seal.Derive(secret, purpose)
	if err != nil {
		return nil, err
	}
	return seal.New(key)
}
