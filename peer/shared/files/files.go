package files

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/peer/quickest"
)

// Options configure the files of a peer.
type Options struct {
	ID        peer.ID // of this peer
	Node      *core.IpfsNode
	Consensus *consensus.Consensus
	Hold      func(context.Context, cid.Cid) (release func()) // see ipfs.LocalPins.HoldAll
	Sync      func(context.Context) error                     // syncs all stored blocks to the disk
	// Losses, HasTree, Doubt and IsStoredLeaf are the methods of ipfs.LocalPins.
	Losses       func() packs.Losses
	HasTree      func(context.Context, cid.Cid) (bool, error)
	Doubt        func() error
	IsStoredLeaf func(cid.Cid) bool
	// Transport sends requests to the member whose ID is the host of the URL. Each member serves
	// Files there, see ServeHTTP.
	Transport http.RoundTripper
	Alive     func(peer.ID) bool                       // reports whether a member is reachable
	Stores    func(context.Context) ([]peer.ID, error) // lists the members that are no edges
	Logger    *slog.Logger

	// Edge makes this peer give up its trees, once HeldElsewhere reports that enough other members
	// have theirs.
	Edge          bool
	HeldElsewhere func(context.Context) bool

	// OnStep is called at each step of a change. An error aborts the change there, as a crash would.
	// It is for tests, and nil elsewhere.
	OnStep func(context.Context, Step) error
}

// Step is a stage of a change between its command and its acknowledgement.
type Step int

// The steps of a change, in their order.
const (
	Changed   Step = iota // in memory, and as stored blocks
	Synced                // the blocks are on this peer's disk
	Held                  // the blocks are on the disks of a majority
	Committed             // the new root is committed
)

// Files is one peer's part in the cluster's files. Its methods may be called from any goroutine.
// Reads and changes use the tree of their context's owner.
type Files struct {
	opts   Options
	blocks *store
	trees  records.Table[treeRecord]
	// kuboRoot is the root that a build before 0.1 stored under kubo's own key. Kubo does not start
	// without its block.
	kuboRoot cid.Cid
	// released is set on an edge that has given up its trees. It reads them from the members.
	released atomic.Bool

	timeout time.Duration // blockTimeout, except in tests

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup // work that outlives its call

	checkMu sync.Mutex
	checked packs.Losses // as of the last Check

	systemsMu sync.Mutex
	systems   map[string]*fileSystem // by ID

	wake chan struct{} // signalled when a caller waits for the follower
	// ranking has the other voters that stored the latest changes first.
	ranking quickest.Ranking
}

var (
	// ErrClosed reports a call during Close.
	ErrClosed = errors.New("the files are closing")
	// errBlockTimeout aborts an operation that waits too long for missing blocks.
	errBlockTimeout = httperr.Refusal(http.StatusGatewayTimeout,
		errors.New("no peer sends the blocks that the operation needs"))
)

// Open opens the files of a peer. Close must be called before the node closes.
func Open(o Options) (*Files, error) {
	members, err := ipfs.Members(o.Node)
	if err != nil {
		return nil, err
	}
	f := &Files{opts: o, systems: make(map[string]*fileSystem), timeout: blockTimeout,
		trees: records.Table[treeRecord]{State: o.Consensus, Prefix: treeKeys,
			Codec: records.JSON[treeRecord](0)},
		wake:   make(chan struct{}, 1),
		blocks: &store{o.Node.Blockstore, members, ipfs.ColdReads(o.Node), o.IsStoredLeaf}}
	f.kuboRoot, err = readKuboRoot(o.Node.Repo.Datastore())
	if err != nil {
		return nil, fmt.Errorf("read the root of the node's own files: %w", err)
	}
	held, err := loadHeld(context.Background(), o.Node.Repo.Datastore())
	if err != nil {
		return nil, err
	}
	for id, record := range held {
		f.system(id).held.load(record)
	}
	if err := f.loadReleased(context.Background()); err != nil {
		return nil, err
	}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	return f, nil
}

// readKuboRoot returns the root under kubo's own key, or cid.Undef if there is none or it is empty.
func readKuboRoot(store datastore.Datastore) (cid.Cid, error) {
	raw, err := store.Get(context.Background(), node.FilesRootDatastoreKey)
	if errors.Is(err, datastore.ErrNotFound) {
		return cid.Undef, nil
	}
	if err != nil {
		return cid.Undef, err
	}
	root, err := cid.Cast(raw)
	if err != nil || root == unixfs.EmptyDirNode().Cid() {
		return cid.Undef, err
	}
	return root, nil
}

// Close cancels running work and waits for it. It may be called twice.
func (f *Files) Close() error {
	f.cancel()
	for _, s := range f.openSystems() {
		s.mu.Lock() // after this it starts no work
		if w := s.writer; w != nil {
			s.writer = nil
			defer s.closeRoot(w)
		}
		s.mu.Unlock()
	}
	f.running.Wait()
	return nil
}

const (
	// leaderTimeout bounds the wait for a reachable leader.
	leaderTimeout = 10 * time.Second
	leaderPoll    = 10 * time.Millisecond
)

// Place returns the peer that makes changes, which is the leader. If no leader is reachable in
// time, or outside a cluster, it returns this peer. That is safe, because only the commit decides
// whether a change takes effect.
func (f *Files) Place(ctx context.Context) peer.ID {
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	for {
		leader := f.opts.Consensus.Status().Leader
		if leader == f.opts.ID || leader != "" && f.opts.Alive(leader) {
			return leader
		}
		if len(f.opts.Consensus.RaftConfig.Voters()) == 0 || !syncs.Sleep(ctx, leaderPoll) {
			return f.opts.ID
		}
	}
}
