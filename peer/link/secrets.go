package link

import (
	"encoding/hex"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/seal"
)

// Secrets are the pre-shared keys of the private network. This peer connects with the current one.
// It accepts connections from any peer with the current secret. A peer with an earlier secret must
// be a member. A Secrets is safe for concurrent use.
type Secrets struct {
	// all has the current secret, followed by the earlier ones.
	all    atomic.Pointer[[][]byte]
	member atomic.Pointer[func(peer.ID) bool]

	spare     atomic.Pointer[[]byte] // see SetSpare
	needSpare sync.Map               // set of the members that accept only the spare secret
}

// NewSecrets returns the set of a current secret and earlier ones. Each must have 32 bytes.
func NewSecrets(current []byte, earlier ...[]byte) *Secrets {
	s := &Secrets{}
	s.Use(current, earlier...)
	s.SetSpare(nil)
	return s
}

// Use replaces the secrets for new connections.
func (s *Secrets) Use(current []byte, earlier ...[]byte) {
	all := append([][]byte{slices.Clone(current)}, earlier...)
	s.all.Store(&all)
}

// Fingerprint returns a fingerprint by which members recognise a secret. It does not reveal the
// secret.
func Fingerprint(secret []byte) string {
	derived, err := seal.Derive(secret, seal.Fingerprint)
	if err != nil {
		return ""
	}
	return hex.EncodeToString(derived[:8])
}

// Current returns the current secret.
func (s *Secrets) Current() []byte { return (*s.all.Load())[0] }

// SetSpare sets a secret that the cluster may have adopted while this peer was away, or nil. It
// connects only members: those that come with it, and those that refuse the current secret.
func (s *Secrets) SetSpare(secret []byte) { s.spare.Store(&secret) }

// Spare returns the secret of SetSpare.
func (s *Secrets) Spare() []byte { return *s.spare.Load() }

// accepted returns the secrets of incoming connections, the current one first.
func (s *Secrets) accepted() [][]byte {
	all := *s.all.Load()
	if spare := s.Spare(); spare != nil {
		return append(slices.Clip(all), spare)
	}
	return all
}

// forDial returns the secret of an outgoing connection.
func (s *Secrets) forDial(id peer.ID) []byte {
	_, needed := s.needSpare.Load(id)
	if spare := s.Spare(); needed && spare != nil {
		return spare
	}
	return s.Current()
}

// SetMemberCheck sets which peers may connect with an earlier or a spare secret. By default
// none may.
func (s *Secrets) SetMemberCheck(is func(peer.ID) bool) { s.member.Store(&is) }

func (s *Secrets) isMember(id peer.ID) bool {
	is := s.member.Load()
	return is != nil && (*is)(id)
}
