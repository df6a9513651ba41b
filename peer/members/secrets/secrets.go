// Package secrets keeps the cluster's secret and the data keys that it wraps.
//
// The secret lets peers into the private network. Values are sealed with a data key. The data keys
// are a replicated value, sealed with the secret, so a new secret costs one commit and every old
// value still opens.
//
// Promise: the members adopt a new secret while they run. An absent member returns with its old
// secret and then adopts the new one. A former secret never becomes current again, even if some
// peer's settings still have it.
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

	o       Options
	state   records.State // nil before Join
	members Members

	mu     sync.Mutex // held while active is replaced
	active atomic.Pointer[activeRing]

	resealedRevision uint64 // the ring revision with which the leader has resealed all values
}

// activeRing is the key ring in use, with a sealer for each data key.
type activeRing struct {
	ring
	sealers []*seal.Sealer // one for each key
}

// Open returns the secrets of a peer's last run. configured is the one in its settings. If the
// cluster has never had it, this peer uses it from now on, and offers it to the cluster, unless it
// looks mistyped.
func Open(o Options, configured []byte) (*Secrets, error) {
	s := &Secrets{o: o, Network: link.NewSecrets(configured)}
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
	if r.position(configured) != 0 && len(r.Secrets) > 1 { // the settings no longer offer it
		r = r.withoutOffer()
	}
	switch at := r.position(configured); {
	case at > 0:
		o.Logger.Warn("cluster.secret is outdated, because the cluster has a new secret; this peer "+
			"uses the new one. Copy it to the settings", "from", o.SecretFile)
	case at < 0 && r.resembles(configured):
		o.Logger.Error("cluster.secret looks mistyped; this peer keeps the cluster's secret. Copy it "+
			"to the settings", "from", o.SecretFile)
	case at < 0:
		o.Logger.Warn("cluster.secret has changed; this peer gives the new secret to the whole cluster")
		r = r.withOffer(configured)
	}
	return s, s.use(r)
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
	next := &activeRing{ring: r}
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
	return nil
}

// First returns the oldest known secret. It identifies the cluster across changes of the secret.
func (s *Secrets) First() []byte {
	all := s.active.Load().Secrets
	return all[len(all)-1]
}

// Seal encrypts a value for its key. See seal.Sealer.
func (s *Secrets) Seal(key string, plain []byte) []byte {
	return s.active.Load().sealers[0].Seal(key, plain)
}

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

func (r *activeRing) open(key string, sealed []byte) (plain []byte, err error) {
	for _, sealer := range r.sealers {
		plain, err = sealer.Open(key, sealed)
		if err == nil {
			return plain, nil
		}
	}
	return nil, err
}
