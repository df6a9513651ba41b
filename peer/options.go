package peer

import (
	"context"
	"log/slog"
	"time"

	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/peer/shared/files"
)

// Options configure a peer. If a field's comment names a default, the zero value selects it.
type Options struct {
	Dir  string // data directory, created when absent
	Name string // human-readable name, shown in status
	// Listen is the host:port on which this peer accepts connections of the private network.
	Listen string
	// Announce lists each host:port at which other peers reach this one. The default is the listen
	// addresses.
	Announce []string
	// Secret is the cluster's secret of 32 bytes. If it is nil, the secret stored in the data
	// directory is used. A peer without Discovery generates one at its first start.
	Secret []byte

	// Discovery finds the other peers' addresses. If it is nil, this peer founds a cluster alone.
	Discovery members.Discovery
	// Expect is the number of first members of a new cluster. 0 means one for each address of
	// Discovery. With members.NeverFound, the peer only joins an existing cluster.
	Expect int
	// Record is external storage that decides the first members. If it is nil, the peers vote instead.
	Record *genesis.Record

	// Tuning has the initial values of the options that Peer.Tune can change later.
	Tuning

	ReplicationMin int           // minimum number of holders of a pin; -1: every peer
	ReplicationMax int           // maximum number of holders of a pin; -1: every peer
	Heartbeat      time.Duration // raft heartbeat and election time-out
	DeadAfter      time.Duration // how long a member may be away before it is removed; 0: forever
	// PinWorkers is the number of pins that this peer fetches concurrently.
	PinWorkers int
	// Tags describe this peer for the choice of holders, for example its zone.
	Tags map[string]string
	// MaxVoters is the maximum number of voters. 0 means that all members vote.
	MaxVoters int
	Edge      bool // this peer neither votes nor holds pins
	// Slot is the place in the cluster that a replacement of this peer takes over. It may be empty.
	Slot     string
	Machines members.Machines // facts about the peers' machines; may be nil

	// EndPausedUploads is called when the peer needs space; see ipfs.MaintenanceHooks. It may be nil.
	EndPausedUploads func(context.Context) bool

	// Cold names the place of the cold packs. If it is nil, all packs stay on the disk.
	Cold *packs.ColdOptions
	// CheckCold returns an error while nothing may be written to that place. It is first called
	// during Serve, and may be nil.
	CheckCold func(context.Context) error

	// State receives this peer's state, see Peer.FollowState. It may be nil.
	State *peerstate.Tracker

	// KeepCluster keeps this peer in its own empty cluster when it finds another cluster, see
	// members.ErrJoinsOther.
	KeepCluster bool

	// SitesDomain is the domain under which each published name has a subdomain. It may be empty.
	SitesDomain string
	Public      bool // the node joins the public IPFS network
	// PublicByDefault says that no setting has asked for Public. Serve may then end with
	// members.ErrPrivateCluster.
	PublicByDefault bool
	// Volunteer marks a peer that runs to mirror an archive. It expects no members and no open port.
	Volunteer bool
	// Dials limits the addresses that this peer connects to at a client's request, such as the origins
	// of a pin.
	Dials reach.Rule
	// Traffic paces and counts the blocks that the node sends to outsiders. It may be nil.
	Traffic *traffic.Meter
	// Denies names the blocks that the node refuses to outsiders. It may be nil, and is not called
	// before FollowState has found that the peer knows the rules.
	Denies func(cid.Cid) bool
	// ConfigureIPFS is applied to the node's default configuration at every start.
	ConfigureIPFS func(*kuboconfig.Config) error
	// CheckIPFS returns the errors in a node configuration. A change through the API is refused if it
	// adds an error. CheckIPFS may be nil.
	CheckIPFS func(*kuboconfig.Config) []error
	// OnIPFSChange is called after a change through the API has reached the node. It may be nil.
	OnIPFSChange func()
	CloseTimeout time.Duration // bound on closing the embedded node
	// Version is the version of this program.
	Version string
	Logger  *slog.Logger
	// Tracer creates the spans of this peer. If it is nil, nothing is traced.
	Tracer trace.Tracer

	// Observe receives durations and sizes of commits and disk writes.
	Observe consensus.Observers
	// NoteFailure is called with each error of a block write or of IPNS, before kubo's code loses the
	// error's type. It gets the request's context, and must return the error. It may be nil.
	NoteFailure func(context.Context, error) error
	// OnFilesStep lets tests abort a change to the files at one of its steps, see files.Options.
	OnFilesStep func(context.Context, files.Step) error
	// BeforeFounding lets tests stop a peer before it founds the cluster.
	BeforeFounding func(context.Context) error

	// Fatal must terminate the process. It is called when this peer cannot continue safely, for
	// example after a failed sync of its log.
	Fatal func(error)
}

// Tuning is the part of the options that may change while the peer runs.
type Tuning struct {
	// AckReplicas is the number of holders that must have a pin before it is acknowledged.
	AckReplicas int
	// AckTimeout is how long a request to pin waits for a holder that makes no progress.
	AckTimeout time.Duration
	// DrainDelay is how long load balancers need to notice a failed health check.
	DrainDelay time.Duration
	// RepinAfter is how long a member may be away before its pins get other holders; 0: forever.
	RepinAfter  time.Duration
	Space       blocks.Limits // limits on block storage
	VerifyEvery time.Duration // time in which every block is checked once; 0: never
}

// Tune replaces the peer's Tuning. Any goroutine may call it.
func (p *Peer) Tune(t Tuning) {
	p.tuning.Store(&t)
	if p.maintainer != nil {
		p.maintainer.Limit(t.Space)
	}
}

func (o Options) copies() replication.Copies {
	return replication.Copies{Min: o.ReplicationMin, Max: o.ReplicationMax}
}
