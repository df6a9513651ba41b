package peer

import (
	"context"
	"log/slog"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/peer/shared/files"
)

// Options configure a peer. The zero value of a field means its default where one is named.
type Options struct {
	Dir      string   // data directory, created when absent
	Name     string   // human-readable name, shown in status
	Listen   string   // host:port of the private network
	Announce []string // host:port under which others reach it; default: the listen addresses
	// 32 bytes shared by all peers; nil: kept in the data directory, made on first start
	Secret []byte

	Discovery members.Discovery // where other peers may be; nil: this one is a cluster of one
	// Expect is the number of first members of a new cluster; 0: one at each address of Discovery.
	// With members.NeverFound, the peer only joins.
	Expect int
	Record *genesis.Record // decides the first members; if nil, they vote

	Tuning // the initial values, see Peer.Tune

	ReplicationMin int               // minimum number of holders of a pin; -1: every peer
	ReplicationMax int               // maximum number of holders of a pin; -1: every peer
	Heartbeat      time.Duration     // raft heartbeat and election time-out
	DeadAfter      time.Duration     // how long a member may be away before it is removed; 0: forever
	PinWorkers     int               // pins that are fetched at the same time
	Tags           map[string]string // for placing pins, for example the zone
	MaxVoters      int               // the most members that vote; 0: all
	Edge           bool              // this peer neither votes nor holds pins
	// Slot is the place in the cluster that this peer fills; empty: none in particular.
	Slot     string
	Machines members.Machines // facts about the peers' machines; may be nil

	// State receives this peer's state, see Peer.FollowState. It may be nil.
	State *peerstate.Tracker

	// Stays keeps this peer in an empty cluster, see members.ErrJoinsOther.
	Stays bool

	SitesDomain string     // its subdomains are labels of published names; may be empty
	Public      bool       // the node joins the public IPFS network
	Dials       reach.Rule // limits the origins of pins that the node may dial
	// ConfigureIPFS is applied to the node's default configuration at every start.
	ConfigureIPFS func(*kuboconfig.Config) error
	// CheckIPFS returns the faults in a node configuration. A change through the API must not add any.
	// It may be nil.
	CheckIPFS    func(*kuboconfig.Config) []error
	CloseTimeout time.Duration // bound on closing the embedded node
	Version      string        // of this program
	Logger       *slog.Logger
	Tracer       trace.Tracer // nil: nothing is traced

	// Observe receives durations and sizes of commits and disk writes.
	Observe consensus.Observers
	// NoteFailure, unless nil, receives cluster errors that kubo's code would lose, with the context
	// of the request, and returns them.
	NoteFailure func(context.Context, error) error
	// FilesReached lets tests abort a change to the files at one of its steps, see files.Options.
	FilesReached func(context.Context, files.Step) error
	// FoundingReached lets tests stop a peer before it founds the cluster.
	FoundingReached func(context.Context) error

	// Fatal must terminate the process. It is called when this peer can no longer keep its promises,
	// for example after a failed sync of its log.
	Fatal func(error)
}

// Tuning is the part of the options that may change while the peer runs.
type Tuning struct {
	AckReplicas int           // number of holders of an acknowledged pin
	AckTimeout  time.Duration // how long a holder may make no progress before the request fails
	// DrainDelay is how long load balancers need to notice a failed health check.
	DrainDelay time.Duration
	// RepinAfter is how long a member may be away before its pins get other holders; 0: forever.
	RepinAfter  time.Duration
	Space       blocks.Limits // limits on block storage
	VerifyEvery time.Duration // time in which every block is checked once; 0: never
}

// Tune changes these options. Any goroutine may call it.
func (p *Peer) Tune(t Tuning) {
	p.tuning.Store(&t)
	if p.keeper != nil {
		p.keeper.Limit(t.Space)
	}
}

func (o Options) copies() replication.Copies {
	return replication.Copies{Min: o.ReplicationMin, Max: o.ReplicationMax}
}
