package spill

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins/placement"
)

// Options configure a Spiller. All are required.
type Options struct {
	ID     peer.ID
	Blocks blockstore.Blockstore // the blockstore of this peer's node
	// Transport sends requests to the member whose ID is the host of the URL.
	Transport http.RoundTripper
	Cluster   func(context.Context) (placement.Cluster, error)
	Alive     func(peer.ID) bool
	// MaySpill reports whether the content may be stored without a copy on this peer. If not, this
	// peer refuses the content when it is full.
	MaySpill func(context.Context) (bool, error)
	// OverQuota returns the error for content whose bytes exceed an owner's quota.
	OverQuota func(authz.Owner, uint64) *consensus.QuotaError
}

// Spiller stores the blocks of one request on other members. It costs nothing while this peer has
// space. Its methods may be called from any goroutine.
type Spiller struct {
	o       Options
	request context.Context // the request's context, which ends all sessions

	mu       sync.Mutex // locked during each command to a target
	sessions map[peer.ID]*session
	replicas []*session // the sessions of Replicate
	upload   upload
	inDoubt  bool // true if a commit of the request has an unknown outcome
	ended    bool
}

// Size is the size of content that a spill target holds.
type Size struct {
	Bytes     uint64
	Estimated bool // true if Bytes is exact enough to choose holders, but not for quotas
}

// Begin returns the Spiller of a request. It serves as the request's blocks.Overflow. All sessions
// with targets end with ctx. The caller calls End after its commits.
func Begin(ctx context.Context, o Options) *Spiller { return &Spiller{o: o, request: ctx} }

// Target returns the member that has the blocks of the request, or "" while they are on this peer.
func (sp *Spiller) Target() peer.ID {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if sp.upload.target == nil {
		return ""
	}
	return sp.upload.target.member
}

// Used reports whether blocks of the request have gone to another member.
func (sp *Spiller) Used() bool { return sp.Target() != "" }

// HoldAnywhere is hold on the first member that has space. It tries the likely members first, which
// may have the blocks already. full is the error with which this peer has refused the content, or
// nil if the spill has a target already.
func (sp *Spiller) HoldAnywhere(ctx context.Context, payer authz.Owner, pin clusterapi.Pin,
	likely []peer.ID, full error) (target peer.ID, size Size, err error) {
	targets, err := sp.candidates(ctx, likely, full)
	if err != nil {
		return "", Size{}, err
	}
	err = full
	for _, id := range targets {
		size, err = sp.hold(ctx, payer, id, pin, 0)
		replaceable := errors.Is(err, ErrTargetLost) && id != sp.Target()
		if !IsFull(err) && !replaceable {
			return id, size, err
		}
	}
	if IsFull(err) {
		err = noMemberHasSpace(err)
	}
	return "", Size{}, err
}

// candidates returns the members that HoldAnywhere may ask. If this peer may not spill, it returns
// the given out-of-space error.
func (sp *Spiller) candidates(ctx context.Context, likely []peer.ID,
	full error) ([]peer.ID, error) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if err := sp.checkMaySpill(ctx, full); err != nil {
		return nil, err
	}
	cluster, err := sp.o.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	var targets []peer.ID
	for _, m := range cluster.Members {
		if m.ID != sp.o.ID && CanBeTarget(m) && slices.Contains(likely, m.ID) {
			targets = append(targets, m.ID)
		}
	}
	if s := sp.upload.target; s != nil && !slices.Contains(targets, s.member) {
		targets = append(targets, s.member)
	}
	others := chooseTargets(cluster, sp.upload.bytes, append(slices.Clip(targets), sp.o.ID))
	return append(targets, others...), nil
}

// checkMaySpill returns full, this peer's out-of-space error, if the upload has no target yet and
// Options.MaySpill forbids spilling.
func (sp *Spiller) checkMaySpill(ctx context.Context, full error) error {
	if sp.upload.target != nil {
		return nil
	}
	allowed, err := sp.o.MaySpill(ctx)
	if err != nil || allowed {
		return err
	}
	return full
}

func noMemberHasSpace(full error) error {
	return fmt.Errorf("no member that answers has room for the content: %w", full)
}

// shortIdleTimeout is how long a target waits for a block, if this peer could fetch it instead.
const shortIdleTimeout = 5 * time.Second

// TryHold is like hold, for a source that could fetch the content itself. The target therefore
// waits only shortIdleTimeout for a block. TryHold fails if Options.MaySpill forbids spilling.
func (sp *Spiller) TryHold(ctx context.Context, payer authz.Owner, id peer.ID,
	pin clusterapi.Pin) (Size, error) {
	allowed, err := sp.o.MaySpill(ctx)
	if err != nil {
		return Size{}, err
	}
	if !allowed {
		return Size{}, errors.New("this peer must hold the content")
	}
	return sp.hold(ctx, payer, id, pin, shortIdleTimeout)
}

// hold makes a member fetch the content of a pin, and keep it until the outcome of its commit is
// known. The pin's PinUpdate may name an earlier version, and the payer's quota limits the fetch.
// The caller must not hold the lock of any CID.
func (sp *Spiller) hold(ctx context.Context, payer authz.Owner, id peer.ID, pin clusterapi.Pin,
	idleTimeout time.Duration) (Size, error) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	s, err := sp.sessionWith(id)
	if err != nil {
		return Size{}, err
	}
	o := holdCommand(pin, idleTimeout)
	o.Account, o.MaxBytes = payer.Name, payer.MaxBytes
	r, err := s.call(ctx, o)
	if r.OverBytes > 0 {
		return Size{}, sp.o.OverQuota(payer, r.OverBytes)
	}
	return Size{r.Bytes, r.Estimated}, err
}

// holdCommand returns the command to hold the content of a pin, without a quota.
func holdCommand(pin clusterapi.Pin, idleTimeout time.Duration) command {
	return command{Verb: verbHold, Cids: []cid.Cid{pin.Cid.Cid}, Direct: pin.MaxDepth == 0,
		Previous: pin.PinUpdate.Bytes(), IdleTimeout: idleTimeout}
}

var errEnded = errors.New("the request has ended")

// sessionWith returns the session with a spill target, and opens it if needed. The session stays
// open until End, because other members may still fetch blocks from that target.
func (sp *Spiller) sessionWith(id peer.ID) (*session, error) {
	if sp.ended {
		return nil, errEnded
	}
	if s := sp.sessions[id]; s != nil {
		return s, nil
	}
	s, err := sp.dial(sp.request, id)
	if err != nil {
		return nil, err
	}
	if sp.sessions == nil {
		sp.sessions = make(map[peer.ID]*session)
	}
	sp.sessions[id] = s
	return s, nil
}

// NoteCommit records that a commit has ended. Blocks stored before the commit are not moved if the
// target changes later. If inDoubt is true, the targets keep the commit's content until they have
// learned the outcome from the pinset.
func (sp *Spiller) NoteCommit(inDoubt bool) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	sp.upload.cids, sp.upload.bytes, sp.upload.immovable = nil, 0, false
	sp.inDoubt = sp.inDoubt || inDoubt
}

// End ends the spill. A target keeps committed content until enough holders have confirmed their
// copies. End may be called twice.
func (sp *Spiller) End() {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	for _, s := range slices.AppendSeq(sp.replicas, maps.Values(sp.sessions)) {
		if !sp.inDoubt {
			// If the target misses this command, it keeps the held content until it learns the outcome of
			// the request's commit.
			_, _ = s.call(sp.request, command{Verb: verbEnd})
		}
		s.close()
	}
	sp.sessions, sp.replicas, sp.upload, sp.ended = nil, nil, upload{}, true
}

// CanBeTarget reports whether a member can be a spill target: it must be alive, not be an edge, and
// have a known storage size.
func CanBeTarget(m placement.Member) bool {
	return m.Presence == placement.Alive && !m.Edge && m.Size > 0
}

// chooseTargets returns up to two spill targets for content of at least the given size. The first
// is a likely holder of a new pin, and the second has the most free space. No others are tried,
// because content that fits nowhere would fill one disk after the other.
func chooseTargets(c placement.Cluster, bytes uint64, except []peer.ID) []peer.ID {
	c.Members = slices.DeleteFunc(slices.Clone(c.Members), func(m placement.Member) bool {
		return !CanBeTarget(m) || !m.Stores() || m.FreeSpace <= bytes || slices.Contains(except, m.ID)
	})
	if len(c.Members) == 0 {
		return nil
	}
	pin := placement.Pin{Key: rand.Text(), Min: 1, Max: 1, Size: bytes,
		Write: &placement.Write{Need: 1}}
	emptiest := slices.MaxFunc(c.Members, func(a, b placement.Member) int {
		return cmp.Compare(a.FreeSpace, b.FreeSpace)
	})
	return slices.Compact(append(placement.Next(pin, c).Add, emptiest.ID))
}
