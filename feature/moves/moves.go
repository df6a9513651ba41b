// Package moves brings content into the cluster and out of it. A move reads a source, commits its
// pins in batches, and waits until their holders have the blocks.
//
// An adoption is a move into the cluster, and an export is a move out of it. Each move is a job of
// package jobs, and a run is one attempt at it. A problem is an item that the move has skipped. The
// stall timeout of a move is how long it waits for a failing source or for missing blocks.
//
// Other terms:
//   - An item is one thing that a move handles, such as a pin, a CAR file or a key.
//   - A list is a file that names pins or CAR files, and an entry is one item of it. An export
//     writes a list beside its CAR files. Its selection is the content that it exports.
//   - A repository is the data directory of a kubo node. A release copies the blocks out of an
//     adopted repository, so that it can be deleted.
//   - A dry run predicts the problems of a move, and stores and commits nothing.
//   - A note is a remark for the user in the move's record.
//   - A pin is pending while the move waits for enough peers to hold it.
//   - To protect blocks is to keep garbage collection from removing them.
//   - A round is a group of consecutive items whose blocks an adoption protects together, until
//     their pins are committed and held.
//   - A spill target is a member that stores blocks for this peer when this peer's disk is full.
//   - A split DAG is spread over several CAR files. A rootless CAR file names no root CID.
//   - A deferred step runs after the whole source is read, for example to pin a split DAG.
//   - A file tree is a tree of `ipfs files`. The cluster keeps it without a claim.
//
// Promise: every step is idempotent. A move therefore keeps no position: after a stop or a crash it
// starts over and skips finished items. Its record is replicated, so any peer can show and stop it.
// It waits for missing content only while blocks arrive.
//
// Not promised: that another member continues a move, because its paths are local.
//
// Start reading at run.go. The sources are in kubo.go, cluster.go, service.go, lists.go and
// readfolder.go. release.go copies the blocks out of an adopted repository. export.go writes CAR
// files for the content that selection.go lists. owners.go fills in the blocks after a restore.
package moves

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/shared/files"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/peer/shared/settings"
)

// dependencies are the parts of a peer and of other features that moves use. All are required.
type dependencies struct {
	ID     peer.ID
	Name   string
	Dir    string // the directory for the moves' lists and problems; created on demand
	Public bool   // this peer's node is in the public IPFS network
	Dials  reach.Rule

	State    *consensus.Consensus
	Sealer   records.Sealer
	Node     *core.IpfsNode
	Local    *ipfs.LocalPins
	Pinset   *pins.Pinset
	Keys     *keys.Keys
	IPNS     *ipns.Service
	Sites    *sites.Sites
	Files    *files.Files
	Settings *settings.Settings
	Buckets  s3.Exporter
	Members  link.Members
	Now      func() time.Time // returns the cluster time, derived from all members' clocks
	Logger   *slog.Logger

	ServiceListsAll bool       // see Options
	ReviewKubo      KuboReview // may be nil
	// Account returns the account with a name or ID.
	Account func(context.Context, records.State, string) (authz.Owner, error)
	// AccountName returns the name of an account, or the ID of a removed one.
	AccountName func(id string) string
	// Recover makes the holders of a pin retry immediately.
	Recover func(context.Context, clusterapi.Cid) (clusterapi.GlobalPinInfo, error)
	// Connected reports whether this peer reaches another member.
	Connected func(peer.ID) bool
}

// Moves starts, runs and lists the moves of a cluster. It is safe for concurrent use. Its callers
// must be administrators.
type Moves struct {
	o     dependencies
	table records.Table[move]
	// cleanupMu keeps cleanUp from removing a list whose record is not committed yet.
	cleanupMu sync.Mutex

	logMu      sync.Mutex
	unreadable logging.Throttle
}

// newMoves returns a Moves, which runs no move until Serve is called.
func newMoves(o dependencies) *Moves {
	return &Moves{
		o: o,
		table: records.Table[move]{State: o.State, Prefix: space.Move + "/",
			Codec: records.JSON[move](1), Sealer: o.Sealer},
		unreadable: logging.Throttle{Logger: o.Logger, RecoveryMessage: "all moves are readable again",
			FailureMessage: "some moves are unreadable; this peer neither lists nor runs them"},
	}
}

// Start begins a move on this peer, for the account in ctx. If a move with the same request is
// still running, Start returns that move. If anywhere is true, the move may connect to any network
// address, even one that peers are otherwise forbidden to dial.
func (m *Moves) Start(ctx context.Context, r api.MoveRequest,
	anywhere bool) (api.MoveStatus, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return api.MoveStatus{}, err
	}
	if err := m.o.Settings.Sync(ctx); err != nil {
		return api.MoveStatus{}, err
	}
	if err := m.normalize(&r); err != nil {
		return api.MoveStatus{}, httperr.With(http.StatusBadRequest, err)
	}
	now, who := time.Now().UTC(), authz.OwnerOf(ctx)
	next := move{
		ID: digest(r, who.Name, m.o.ID), Kind: r.Kind, Place: placeOf(r), Peer: m.o.ID.String(),
		PeerName: m.o.Name, DryRun: r.DryRun, Release: r.Release, State: api.MoveWaiting,
		Started: now, Updated: now, Request: requestOf(r), Owner: who, DialAnywhere: anywhere,
	}
	next.recordInitiator(ctx)
	m.cleanupMu.Lock()
	defer m.cleanupMu.Unlock()
	if err := m.saveList(next.ID, r.List); err != nil {
		return api.MoveStatus{}, fmt.Errorf("prepare the move: %w", err)
	}
	return m.change(ctx, next.ID, func(old *move) error {
		if old.ID == "" || old.ended() {
			*old = next
		}
		return nil
	})
}

// digest returns a short hash of the values.
func digest(values ...any) string {
	sum := sha256.New()
	// Encode cannot fail, because the callers pass only strings and plain structs.
	_ = json.NewEncoder(sum).Encode(values)
	return hex.EncodeToString(sum.Sum(nil)[:6])
}

// List returns the moves of all members, latest first.
func (m *Moves) List(ctx context.Context) ([]api.MoveStatus, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	all, err := m.all(ctx)
	if err != nil {
		return nil, err
	}
	list := make([]api.MoveStatus, len(all))
	for i, r := range all {
		list[i] = m.withPeerDown(r.Value.status())
	}
	return list, nil
}

// withPeerDown sets PeerDown in the status of an unfinished move whose peer is unreachable.
func (m *Moves) withPeerDown(s api.MoveStatus) api.MoveStatus {
	if id, err := peer.Decode(s.Peer); err == nil {
		s.PeerDown = !s.Ended() && id != m.o.ID && !m.o.Connected(id)
	}
	return s
}

func noMove(id string) error {
	return httperr.With(http.StatusNotFound, fmt.Errorf("there is no move %.40q", id))
}

// Get returns a move of any member.
func (m *Moves) Get(ctx context.Context, id string) (api.MoveStatus, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return api.MoveStatus{}, err
	}
	r, err := m.table.Get(ctx, id)
	if err != nil {
		return api.MoveStatus{}, err
	}
	if r.Revision == 0 {
		return api.MoveStatus{}, noMove(id)
	}
	return m.withPeerDown(r.Value.status()), nil
}

// Stop cancels a move of any member within seconds. Adopted items stay.
func (m *Moves) Stop(ctx context.Context, id string) (api.MoveStatus, error) {
	authz.Describe(ctx, "stop the move %s", id)
	return m.change(ctx, id, func(old *move) error {
		if old.ID == "" {
			return noMove(id)
		}
		if !old.ended() {
			old.end(api.MoveStopped)
		}
		return nil
	})
}

// Problems returns all problems of a move of this peer, as JSON lines.
func (m *Moves) Problems(of api.MoveStatus) (io.ReadCloser, error) {
	file, err := os.Open(m.file(of.ID, "problems"))
	if errors.Is(err, fs.ErrNotExist) {
		return http.NoBody, nil
	}
	return file, err
}
