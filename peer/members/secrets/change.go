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

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/logging"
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

const (
	// offerPause is the pause between attempts to give the cluster the secret of the settings.
	offerPause = time.Second
	// adoptTimeout is how long a change waits for the connected members to adopt the new secret.
	adoptTimeout = 10 * time.Second
)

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

// errSameSecret reports that the cluster already has the secret.
var errSameSecret = conflict(errors.New("this is the cluster's secret already"))

// Join connects the secrets with the cluster. Serve must run afterwards.
func (s *Secrets) Join(state records.State, members Members) {
	s.state = state
	s.members = members
}

func (s *Secrets) table() records.Table[sealedRing] {
	return records.NewTable[sealedRing](s.state, ringPrefix)
}

// Serve follows the cluster's secrets until ctx ends.
func (s *Secrets) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		return records.Follow(ctx, s.state, space.Secret, s.o.Logger, "follow the cluster's secret",
			loops.Quick, func(ctx context.Context) error {
				if err := s.follow(); err != nil {
					return err
				}
				_ = s.members.Announce(ctx) // Membership repeats the announcement
				return nil
			})
	})
	g.Go(func() error { return s.offer(ctx) })
	return g.Wait()
}

// follow adopts the secrets that this peer has applied.
func (s *Secrets) follow() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	stored, err := s.table().Get(consensus.WithStale(context.Background()), ringID)
	if err != nil || stored.Revision == 0 {
		return err
	}
	mine := s.active.Load().ring
	next, err := stored.Value.open(mine.Secrets)
	if errors.Is(err, errOtherSecret) {
		s.o.Logger.Error("this peer cannot read the keys and settings of the cluster; put the current "+
			"secret into cluster.secret", "error", err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the cluster's secrets: %w", err)
	}
	if next.position(mine.Secrets[0]) < 0 {
		next = next.withOffer(mine.Secrets[0])
	}
	if reflect.DeepEqual(next, mine) {
		return nil
	}
	if !bytes.Equal(next.Secrets[0], mine.Secrets[0]) {
		s.o.Logger.Info("this peer has adopted the cluster's new secret", "file", s.o.SecretFile)
	}
	return s.use(next)
}

// offer gives the cluster a new secret from this peer's settings.
func (s *Secrets) offer(ctx context.Context) error {
	fails := logging.Throttle{Logger: s.o.Logger, FailureMessage: "the cluster has not adopted the new " +
		"cluster.secret of this peer yet; retrying", RecoveryMessage: "the cluster has the new secret"}
	ctx, loop := loops.Start(ctx, "offer a new secret", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, offerPause) {
		if now := s.active.Load(); now.Offered {
			audited := authz.WithAction(ctx, &authz.Action{
				What: "adopt a changed cluster.secret from the settings of a peer"})
			err := s.change(audited, now.Secrets[0])
			if errors.Is(err, errSameSecret) {
				err = s.follow()
			}
			if ctx.Err() == nil {
				fails.Record(err)
				loop.Fail(err)
			}
		}
	}
	return nil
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
			return old, errSameSecret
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
		mine := s.active.Load().ring
		old := mine.withoutOffer()
		if stored.Revision > 0 {
			old, err = stored.Value.open(mine.Secrets)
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
