// Package mirrors keeps copies of other people's content, and follows its changes within a limit.
//
// Nouns:
//
//   - A source is an IPNS name, a DNSLink, a CID or the URL of a list. It names one or more roots.
//   - A piece is content that a mirror claims with one pin. To open a block is to replace its piece
//     with a direct pin of the block, and a piece for each link.
//   - The ring is the order in which a mirror takes pieces.
//   - A refresh compares the source with the mirror's claims, and takes missing pieces in batches.
//   - A dropped piece is still claimed, but has left the source.
//   - A successor is a missing piece that shares blocks with claims that seem dropped, its
//     predecessors. A renewal takes the successor, and reduces the predecessors to the difference.
//   - A hole is a block of the source that no node has sent in time.
//
// Promise: the measured bytes of a mirror's claims stay within its limit, whatever the source
// claims. A source that fails causes no removal.
//
// Not promised: that blocks count only once if several pieces share them.
//
// Start reading at refresh.go. DESIGN.md has the reasons.
package mirrors

import (
	"context"
	"log/slog"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/mirrors/pages"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/overview"
)

// Options configure the mirrors. All are required.
type Options struct {
	Accounts Accounts
	// Overview returns the state of the cluster, whose room decides the default limit.
	Overview func(context.Context) (api.Overview, error)
	// DeniesPath and DeniesBlock apply this peer's denylists.
	DeniesPath  func(string) bool
	DeniesBlock func(cid.Cid) bool
	Logger      *slog.Logger
}

// Accounts has the methods of package accounts that mirrors need.
type Accounts interface {
	HasQuota(ctx context.Context, id string) (bool, error)
	// Owner returns an account with its quota, which is as current as the last call of HasQuota.
	Owner(id string) authz.Owner
}

// bounds limit the work that a source can cause.
type bounds struct {
	pieces, depth int
	readBytes     int64         // of a list, and of the blocks that are opened to build the ring
	readTime      time.Duration // to resolve a source, read its list, and build the ring
	stallTime     time.Duration // without a block
	fetchTime     time.Duration // before a long refresh reads its source again
}

// Mirrors is this peer's part in the cluster's mirrors. Any goroutine may use it.
type Mirrors struct {
	o        Options
	bounds   bounds
	now      func() time.Time
	peer     *peer.Peer
	state    *consensus.Consensus
	table    records.Table[mirror]
	takeRPC  *link.Method[*batch, batchResult]
	renewRPC *link.Method[*renewalBatch, renewalsResult]
}

// Open returns a peer's mirrors.
func Open(p *peer.Peer, o Options) (*Mirrors, error) {
	m := &Mirrors{o: o, now: p.Now, peer: p, state: p.Replicated(),
		table: records.NewTable[mirror](p.Replicated(), space.Mirror+"/"),
		bounds: bounds{pieces: pages.MaxEntries, depth: 64, readBytes: pages.MaxBytes,
			readTime: 30 * time.Minute, stallTime: time.Minute, fetchTime: 6 * time.Hour}}
	m.takeRPC = link.NewMethod(p, "/mirrors/take", 0, m.serveTake)
	m.renewRPC = link.NewMethod(p, "/mirrors/renew", 0, m.serveRenew)
	return m, nil
}

// Feature describes the mirrors to the daemon.
func (m *Mirrors) Feature() feature.Feature {
	return feature.Feature{Routes: m.routes(), Resource: m, LeaderTasks: []leadertask.Task{m.task()},
		Overview: overview.Section{Report: m.report, Summarize: alerts}}
}
