package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/loops"
)

// Options configure Open. Dir and Host are required. A zero value elsewhere selects the default in
// parentheses.
type Options struct {
	// Dir holds the raft log, the snapshots and the state. Open creates it if needed. No other
	// Consensus may use it.
	Dir string
	// Host is this peer on the cluster's private network. The caller owns it and must keep it open
	// until Close returns.
	Host host.Host
	// Logger receives all log lines, including raft's (discarded if nil).
	Logger *slog.Logger
	// Loops gets the background work. It may be nil.
	Loops *loops.Set
	// Heartbeat is raft's heartbeat and election timeout (1 s).
	Heartbeat time.Duration
	// CommitTimeout bounds Commit, Barrier and membership changes even when
	// their context does not (20 s).
	CommitTimeout time.Duration
	// Stabilization is how long a new member must be caught up before it votes (10 s). A voter that is
	// silent for three times as long is replaced, if there is a spare.
	Stabilization time.Duration
	// DeadAfter is how long a member may be unreachable before it is removed, if enough voters remain.
	// 0 disables removal.
	DeadAfter time.Duration
	// Profile returns the part of a member's record that determines whether it may vote. nil: all
	// members vote.
	Profile func(pinset.MemberRecord) Profile
	// Draining returns the members that are leaving, from the applied state. Others are preferred as
	// voters. nil: there are none.
	Draining func(context.Context, *Consensus) ([]peer.ID, error)
	// CheckGone returns nil if the machine in a peer's record is gone for good, and otherwise an error
	// that explains the doubt. If the field is nil, no machine counts as gone. The leader calls it for
	// a silent member that shares its slot with another member.
	CheckGone func(context.Context, pinset.MemberRecord) error
	// Replaced reports whether the new member fresh runs in place of the member silent, which means
	// that the data of silent is lost. The parameter others lists the remaining members that respond.
	// If the field is nil, no member counts as replaced.
	Replaced func(silent, fresh pinset.MemberRecord, others []pinset.MemberRecord) bool
	// PinSize returns the size of a pin if it is known immediately. It may stop counting once the size
	// exceeds the parameter most. It is called for pins charged to an account with a byte quota. nil:
	// no size is known.
	PinSize func(ctx context.Context, pin clusterapi.Pin, most uint64) (bytes uint64, known bool)
	// Fatal is called when this peer can no longer apply committed entries; nil: a panic. It should
	// exit the process, because the peer refuses all work afterwards.
	Fatal func(error)

	// NotMemberReason returns the reason why this peer belongs to no cluster yet, or nil if it may
	// find a leader at any moment. While there is a reason, calls that need a leader fail immediately
	// with ErrNotMember and the reason. If the field is nil, there is never a reason.
	NotMemberReason func() error
	// ExpectsNoLeader reports that a leader has been missing for longer than an election takes. New
	// and waiting calls to the leader then fail with ErrNoLeader. nil: they always wait.
	ExpectsNoLeader func() bool
	// ReadOnly opens the state for stale reads only. The peer is not a member, and never campaigns.
	// Host must be unreachable for other peers.
	ReadOnly bool

	// Now returns the current time for pin expiry; nil: this machine's clock.
	Now func() time.Time

	// Observe receives durations and sizes of commits and disk writes.
	Observe Observers
	// Disks gets a volume for the log and one for the state. While any of its volumes is sick, this
	// peer hands over the lead. nil: none is ever sick.
	Disks *disk.Watch
	// Tracer starts the spans for entries that this peer commits for other peers' requests; nil: none.
	Tracer trace.Tracer

	// BatchOps is how many operations go into one log entry (512). A single
	// Commit call is never split, so one entry may hold more.
	BatchOps int
	// InFlight is how many entries this peer proposes at the same time (2). A higher number would only
	// make each entry smaller.
	InFlight int
	// QueueOps bounds the operations that wait to be proposed (32,768).
	QueueOps int
	// SnapshotEntries is how many entries the log may grow before it is compacted by a snapshot
	// (16,384). With a large state the log grows further, until it weighs as much as the snapshot.
	SnapshotEntries uint64
	// TrailingEntries stay in the log after a snapshot, for followers that lag only a little (8,192).
	// Fewer stay if they are large.
	TrailingEntries uint64
	// SnapshotInterval is how often the need for a snapshot is checked (2 min).
	SnapshotInterval time.Duration
	// SegmentBytes is the size of the raft log's segment files (64 MiB).
	SegmentBytes int
	// MinFree is how many bytes must be free on the disk of Dir (64 MiB). With less, this peer refuses
	// operations: see ErrDiskFull.
	MinFree int64
	// CacheBytes is the size of the state's block cache (32 MiB).
	CacheBytes int64

	// snapshotWeight is the weight of large entries that counts like SnapshotEntries (64 MiB). See
	// logWeights. Tests lower it.
	snapshotWeight int64
	// freeBytes returns the free space of a directory. Tests replace it.
	freeBytes func(dir string) (int64, error)
}

// errCannotTell is the default result of Options.CheckGone.
var errCannotTell = errors.New("cannot tell whether its machine is gone")

const (
	// batchBytes bounds the size of a batch, because large entries slow down every follower's append.
	batchBytes = raftguard.MaxAppendBytes
	// queueBytes bounds the memory of waiting operations.
	queueBytes = 64 << 20
)

// withDefaults fills in the defaults and validates the options. It returns all errors together.
func (o Options) withDefaults() (Options, error) {
	var faults []error
	if o.Dir == "" {
		faults = append(faults, errors.New("option Dir is empty"))
	}
	if o.Host == nil {
		faults = append(faults, errors.New("option Host is nil"))
	}
	o = o.defaults()
	if o.Heartbeat < 10*time.Millisecond {
		faults = append(faults, fmt.Errorf("option Heartbeat is %v, below 10ms", o.Heartbeat))
	}
	if o.BatchOps < 0 || o.InFlight < 0 || o.QueueOps < 0 || o.SegmentBytes < 0 || o.CacheBytes < 0 ||
		o.MinFree < 0 {
		faults = append(faults, errors.New("a size option is negative"))
	}
	if o.SnapshotInterval < 0 {
		faults = append(faults, errors.New("option SnapshotInterval is negative"))
	}
	if o.InFlight > pinset.ClientWindow/2 {
		faults = append(faults, fmt.Errorf("option InFlight is %d, above %d", o.InFlight,
			pinset.ClientWindow/2))
	}
	return o, errors.Join(faults...)
}

// defaults replaces zero values with the defaults.
func (o Options) defaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Fatal == nil {
		o.Fatal = func(err error) { panic(err) }
	}
	if o.Profile == nil {
		o.Profile = func(pinset.MemberRecord) Profile { return Profile{} }
	}
	if o.Draining == nil {
		o.Draining = func(context.Context, *Consensus) ([]peer.ID, error) { return nil, nil }
	}
	if o.CheckGone == nil {
		o.CheckGone = func(context.Context, pinset.MemberRecord) error { return errCannotTell }
	}
	if o.Replaced == nil {
		o.Replaced = func(pinset.MemberRecord, pinset.MemberRecord, []pinset.MemberRecord) bool {
			return false
		}
	}
	if o.NotMemberReason == nil {
		o.NotMemberReason = func() error { return nil }
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Observe = o.Observe.withDefaults()
	o.Heartbeat = cmp.Or(o.Heartbeat, time.Second)
	o.CommitTimeout = cmp.Or(o.CommitTimeout, 20*time.Second)
	o.Stabilization = cmp.Or(o.Stabilization, 10*time.Second)
	o.SnapshotInterval = cmp.Or(o.SnapshotInterval, 2*time.Minute)
	o.BatchOps = cmp.Or(o.BatchOps, 512)
	o.InFlight = cmp.Or(o.InFlight, 2)
	o.QueueOps = cmp.Or(o.QueueOps, 32768)
	o.SnapshotEntries = cmp.Or(o.SnapshotEntries, 16384)
	o.TrailingEntries = cmp.Or(o.TrailingEntries, 8192)
	o.snapshotWeight = cmp.Or(o.snapshotWeight, 64<<20)
	o.SegmentBytes = cmp.Or(o.SegmentBytes, 64<<20)
	o.CacheBytes = cmp.Or(o.CacheBytes, 32<<20)
	o.MinFree = cmp.Or(o.MinFree, 64<<20)
	if o.freeBytes == nil {
		o.freeBytes = freeBytes
	}
	return o
}
