package secrets

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// The ring's key among the replicated values.
const (
	ringPrefix = space.Secret + "/"
	ringID     = "ring"
	ringKey    = ringPrefix + ringID
)

// adoptTimeout is how long a change waits for the connected members to adopt the new secret.
const adoptTimeout = 10 * time.Second

// Member reports which secret a member has.
type Member struct {
	Name        string
	Fingerprint string // see link.Fingerprint; empty: the member has just joined
	Connected   bool
}

// Members lists the members of the cluster.
type Members interface {
	SecretsOfMembers(ctx context.Context) ([]Member, error)
	// Announce publishes which secret this peer has.
	Announce(ctx context.Context) error
}

// conflict marks the error of a request that cannot succeed now.
func conflict(err error) error { return httperr.With(http.StatusConflict, err) }

// Join connects the secrets with the cluster, before any connection. Serve must run afterwards. A
// peer without cluster data has no secret to keep, so it takes the one in its settings.
func (s *Secrets) Join(state records.State, members Members, hasData bool) error {
	s.state = state
	s.members = members
	switch at := s.active.Load().position(s.configured); {
	case at < 0 && !hasData:
		r, err := newRing(s.configured)
		if err != nil {
			return err
		}
		return s.use(r)
	case at < 0:
		s.o.Logger.Warn("cluster.secret is unknown to this peer, which keeps the cluster's secret "+
			`unless that cluster is empty. Copy it to the settings, or change it with "underlay secret `+
			`rotate"`, "from", s.o.SecretFile)
	case at > 0:
		s.o.Logger.Warn("cluster.secret is outdated, because the cluster has a new secret; this peer "+
			"uses the new one. Copy it to the settings", "from", s.o.SecretFile)
	}
	return nil
}

func (s *Secrets) table() records.Table[sealedRing] {
	return records.NewTable[sealedRing](s.state, ringPrefix)
}

// Serve follows the cluster's secrets until ctx ends.
func (s *Secrets) Serve(ctx context.Context) error {
	return records.Follow(ctx, s.state, space.Secret, s.o.Logger, "follow the cluster's secret",
		loops.Quick, func(ctx context.Context) error {
			err := s.follow()
			if errors.Is(err, errAhead) {
				if err = s.state.Barrier(ctx); err == nil {
					err = s.adopt(true)
				}
			}
			if errors.Is(err, errOtherSecret) { // a retry cannot help
				s.o.Logger.Error("this peer cannot read the keys and settings of the cluster", "error", err)
				err = nil
			}
			if err == nil {
				_ = s.members.Announce(ctx) // Membership repeats the announcement
			}
			return err
		})
}

// errAhead reports an applied state that lacks this peer's secret. The peer is replaying its log,
// or the disks of the cluster have gone back.
var errAhead = errors.New("this peer has a later secret than its state")

// follow adopts the secrets that this peer has applied. The error may be errAhead or
// errOtherSecret.
func (s *Secrets) follow() error { return s.adopt(false) }

// adopt is follow. If the state is known to be current, it also returns to an earlier secret.
func (s *Secrets) adopt(current bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	stored, err := s.table().Get(consensus.WithStale(context.Background()), ringID)
	if err != nil || stored.Revision == 0 {
		return err
	}
	mine := s.active.Load().ring
	next, err := stored.Value.open(s.known())
	if err != nil {
		return fmt.Errorf("read the cluster's secrets: %w", err)
	}
	if next.position(mine.Secrets[0]) < 0 && !current {
		return errAhead
	}
	if reflect.DeepEqual(next, mine) {
		return nil
	}
	if !bytes.Equal(next.Secrets[0], mine.Secrets[0]) {
		s.o.Logger.Info("this peer has adopted the cluster's new secret", "file", s.o.SecretFile)
	}
	return s.use(next)
}

// known returns the secrets with which this peer tries to open the cluster's ring.
func (s *Secrets) known() [][]byte {
	return append(slices.Clip(s.active.Load().Secrets), s.configured)
}

// RotateSecret gives the cluster a new secret, a random one if secret is nil. It returns the
// secret, and the names of the members that do not have it yet.
func (s *Secrets) RotateSecret(ctx context.Context,
	secret []byte) (_ []byte, late []string, err error) {
	if secret == nil {
		secret = make([]byte, 32)
		_, _ = rand.Read(secret) // never fails: it crashes the process instead
	}
	authz.Describe(ctx, "rotate the cluster's secret")
	if err := s.change(ctx, secret); err != nil {
		return nil, nil, err
	}
	mark := link.Fingerprint(secret)
	for end := time.Now().Add(adoptTimeout); ; {
		members, err := s.members.SecretsOfMembers(ctx)
		late = nil
		waits := err != nil
		for _, m := range members {
			if m.Fingerprint != mark {
				late = append(late, m.Name)
				waits = waits || m.Connected
			}
		}
		if !waits || time.Now().After(end) || !syncs.Sleep(ctx, 100*time.Millisecond) {
			return secret, late, nil // committed, even if some members still have the old secret
		}
	}
}

// change commits a new secret, and adopts it here.
func (s *Secrets) change(ctx context.Context, secret []byte) error {
	return s.replace(ctx, func(old ring) (ring, error) {
		switch old.position(secret) {
		case -1:
			return old.rotated(secret)
		case 0:
			return old, conflict(errors.New("this is the cluster's secret already"))
		}
		return old, conflict(errors.New("the cluster has had this secret before; choose a new one"))
	})
}

// replace commits the ring that edit returns for the current one, and adopts it here. All members
// must have recorded their secret.
func (s *Secrets) replace(ctx context.Context, edit func(ring) (ring, error)) error {
	_, err := s.state.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		if err := s.checkRecorded(ctx); err != nil {
			return nil, err
		}
		stored, err := s.table().Get(ctx, ringID)
		if err != nil {
			return nil, err
		}
		old := s.active.Load().ring
		if stored.Revision > 0 {
			old, err = stored.Value.open(s.known())
		}
		if err != nil {
			return nil, err
		}
		next, err := edit(old)
		if err != nil {
			return nil, err
		}
		stored.Value, err = next.wrap()
		if err != nil {
			return nil, err
		}
		return []pinset.Op{s.table().Set(stored)}, nil
	}, consensus.CommitOptions{})
	if err == nil {
		err = s.state.Barrier(ctx) // so that this peer has applied the new ring
	}
	if err != nil {
		return fmt.Errorf("change the cluster's secret: %w", err)
	}
	return s.follow()
}

// checkRecorded refuses a change while the secret of a member is unknown.
func (s *Secrets) checkRecorded(ctx context.Context) error {
	members, err := s.members.SecretsOfMembers(ctx)
	if err != nil {
		return err
	}
	var unknown []string
	for _, m := range members {
		if m.Fingerprint == "" {
			unknown = append(unknown, m.Name)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	slices.Sort(unknown)
	return conflict(fmt.Errorf("some members have just joined: %s; retry in a moment, or remove "+
		"those that are gone for good", strings.Join(unknown, ", ")))
}
