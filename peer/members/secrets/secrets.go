// Package secrets keeps the cluster's secret and the data keys that it wraps.
//
// The secret lets peers into the private network. Values are sealed with a data key. The data keys
// are a replicated value, sealed with the secret, so a new secret costs one commit and every old
// value still opens.
//
// Promise: the members adopt a new secret while they run. An absent member returns with its old
// secret and then adopts the new one. Only RotateSecret changes the secret, and a peer's settings
// never do.
//
// Start reading at ring.go, then change.go. Package link has the connections.
package secrets

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"

	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/link"
)

// Options configure Secrets. All are required.
type Options struct {
	File       string // holds the secrets and data keys
	SecretFile string // holds the current secret, for operators to read
	Logger     *slog.Logger
}

// Secrets are the secrets of a cluster on one peer. They seal and open replicated values. Any
// goroutine may use them.
type Secrets struct {
	// Network has the secrets that admit peers to the private network.
	Network *link.Secrets

	o          Options
	configured []byte        // the secret in this peer's settings
	state      records.State // nil before Join
	members    Members

	mu     sync.Mutex // held while active is replaced
	active atomic.Pointer[Keyring]

	resealedRevision uint64 // the ring revision with which the leader has resealed all values
}

// Keyring has the secrets and data keys of one moment. It is immutable.
type Keyring struct {
	ring
	sealers []*seal.Sealer // one for each key
}

// Open returns the secrets of a peer's last run, or else configured, which is the one in its
// settings. An unknown configured secret is only a spare, see [link.Secrets.SetSpare].
func Open(o Options, configured []byte) (*Secrets, error) {
	s := &Secrets{o: o, configured: configured, Network: link.NewSecrets(configured)}
	var r ring
	raw, err := os.ReadFile(o.File)
	if err == nil {
		err = json.Unmarshal(raw, &r)
	}
	if err != nil || len(r.Secrets) == 0 || len(r.Keys) == 0 {
		if !errors.Is(err, fs.ErrNotExist) {
			o.Logger.Error("the earlier secrets of this peer cannot be read; it gets them from the cluster",
				"file", o.File, "error", err)
		}
		r, err = newRing(configured)
		if err != nil {
			return nil, err
		}
	}
	return s, s.use(r.withoutOffer())
}

// Known returns the secrets that a peer has saved in Options.File, the one in use first. The peer
// may be running.
func Known(file string) ([][]byte, error) {
	var r ring
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(raw, &r) != nil || len(r.Secrets) == 0 {
		return nil, fmt.Errorf("%s is damaged; the peer repairs it when it starts", file)
	}
	return r.Secrets, nil
}

// use saves a ring and starts using it.
func (s *Secrets) use(r ring) error {
	next := &Keyring{ring: r}
	for _, key := range r.Keys {
		sealer, err := seal.New(key)
		if err != nil {
			return err
		}
		next.sealers = append(next.sealers, sealer)
	}
	raw, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encode the cluster's secrets: %w", err)
	}
	for _, file := range []struct {
		name string
		data []byte
	}{{s.o.File, raw}, {s.o.SecretFile, []byte(hex.EncodeToString(r.Secrets[0]) + "\n")}} {
		if old, err := os.ReadFile(file.name); err == nil && bytes.Equal(old, file.data) {
			continue
		}
		if err := disk.WritePrivate(file.name, file.data); err != nil {
			return fmt.Errorf("save the cluster's secrets: %w", err)
		}
	}
	s.active.Store(next)
	s.Network.Use(r.Secrets[0], r.Secrets[1:1+r.OldInUse]...)
	var spare []byte
	if r.position(s.configured) < 0 {
		spare = s.configured
	}
	s.Network.SetSpare(spare)
	return nil
}

// Keyring returns the keys of the applied state, for work that must not see a change of the secret.
// It fails if this peer cannot open them.
func (s *Secrets) Keyring() (*Keyring, error) {
	if err := s.follow(); err != nil && !errors.Is(err, errAhead) {
		return nil, err
	}
	return s.active.Load(), nil
}

// First returns the oldest known secret. It identifies the cluster across changes of the secret.
func (s *Secrets) First() []byte {
	all := s.active.Load().Secrets
	return all[len(all)-1]
}

// Seal encrypts a value for its key. See seal.Sealer.
func (s *Secrets) Seal(key string, plain []byte) []byte { return s.active.Load().Seal(key, plain) }

// Seal encrypts a value with the newest data key.
func (r *Keyring) Seal(key string, plain []byte) []byte { return r.sealers[0].Seal(key, plain) }

// Open decrypts a value. The error matches seal.ErrSealed.
func (s *Secrets) Open(key string, sealed []byte) (plain []byte, err error) {
	before := s.active.Load()
	plain, err = before.open(key, sealed)
	if err == nil || s.state == nil {
		return plain, err
	}
	// Another member may have sealed it with a data key that this peer is about to adopt.
	if s.follow() != nil || s.active.Load() == before {
		return nil, err
	}
	return s.active.Load().open(key, sealed)
}

func (r *Keyring) open(key string, sealed []byte) (plain []byte, err error) {
	for _, sealer := range r.sealers {
		plain, err = sealer.Open(key, sealed)
		if err == nil {
			return plain, nil
		}
	}
	return nil, err
}
