package peer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/exchange/offline"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/shared/files"
	"github.com/underlay/underlay/test/testkit"
)

// filePeer is a peer that serves its files to the others, and can end at a step of a change.
type filePeer struct {
	*runningPeer
	options Options
	deadly  atomic.Int32 // the step at which it dies, plus one; 0: none
	died    chan struct{}
	served  sync.WaitGroup
	server  *http.Server
}

func newFilePeer(t testing.TB, dir, listen string, peers []string) *filePeer {
	p := &filePeer{options: testOptions(dir, listen, peers...), died: make(chan struct{}, 16)}
	p.options.OnFilesStep = func(ctx context.Context, s files.Step) error {
		if p.deadly.Load() != int32(s)+1 {
			return nil
		}
		p.died <- struct{}{}
		<-ctx.Done() // it does nothing more
		return ctx.Err()
	}
	p.start(t)
	return p
}

func (p *filePeer) start(t testing.TB) {
	p.runningPeer = startPeer(t, p.options)
	p.server = &http.Server{Handler: p.Files()}
	calls, _ := p.Calls()
	p.served.Go(func() { _ = p.server.Serve(calls) }) // until it is stopped
	t.Cleanup(p.stop)
}

// stop ends the peer.
func (p *filePeer) stop() {
	_ = p.server.Close() // it closes the calls, which the peer closes too
	p.served.Wait()
	p.runningPeer.stop()
}

func startFilePeers(t testing.TB) []*filePeer {
	t.Helper()
	addrs := freePorts(t, 3)
	peers := make([]*filePeer, len(addrs))
	for i, addr := range addrs {
		peers[i] = newFilePeer(t, filepath.Join(t.TempDir(), fmt.Sprintf("peer-%d", i)), addr, addrs)
	}
	for _, p := range peers {
		p.awaitReady()
	}
	return peers
}

// leads returns the leader and the others.
func leads(t testing.TB, peers []*filePeer) (leader *filePeer, others []*filePeer) {
	t.Helper()
	eventually(t, "there is a leader", func() bool {
		leader, others = nil, nil
		for _, p := range peers {
			if p.Consensus().Leader == p.ID() && p.Consensus().State == "Leader" {
				leader = p
			} else {
				others = append(others, p)
			}
		}
		return leader != nil
	})
	return leader, others
}

// put writes a file with unique content, and returns after the acknowledgement.
func (p *filePeer) put(ctx context.Context, name string) error {
	root, end, err := p.Files().Begin(ctx)
	if err != nil {
		return err
	}
	err = p.putInto(ctx, root, name)
	return errors.Join(err, end()(ctx))
}

func (p *filePeer) putInto(ctx context.Context, root *mfs.Root, name string) error {
	leaf := merkledag.NewRawNode([]byte("content of " + name))
	if err := p.Node().DAG.Add(ctx, leaf); err != nil {
		return err
	}
	file := unixfs.NewFSNode(unixfs.TFile)
	file.AddBlockSize(uint64(len(leaf.RawData())))
	data, err := file.GetBytes()
	if err != nil {
		return err
	}
	node := merkledag.NodeWithData(data)
	if err := node.AddNodeLink("", leaf); err != nil {
		return err
	}
	return mfs.PutNode(root, "/"+name, node)
}

// shows reports whether the peer's applied tree has a file.
func (p *filePeer) shows(name string) bool {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(authz.AsOperator(p.t.Context()), waitTimeout)
	defer cancel()
	root, release, err := p.Files().Read(ctx, false)
	if err != nil {
		p.t.Fatalf("read the files: %v", err)
	}
	defer release()
	_, err = mfs.Lookup(root, "/"+name)
	return err == nil
}

// whole returns the root of the peer's applied tree. The error reports missing blocks.
func (p *filePeer) whole(ctx context.Context) (cid.Cid, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	if err := p.consensus.Barrier(ctx); err != nil {
		return cid.Undef, err
	}
	if err := p.Files().CatchUp(ctx); err != nil {
		return cid.Undef, err
	}
	root, release, err := p.Files().Read(ctx, false)
	if err != nil {
		return cid.Undef, err
	}
	defer release()
	node, err := root.GetDirectory().GetNode()
	if err != nil {
		return cid.Undef, err
	}
	here := merkledag.NewDAGService(blockservice.New(p.Node().Blockstore,
		offline.Exchange(p.Node().Blockstore)))
	return node.Cid(), merkledag.FetchGraph(ctx, node.Cid(), here)
}

// expectSame checks that all peers have the same tree with all its blocks.
func expectSame(t testing.TB, peers ...*filePeer) {
	t.Helper()
	var first cid.Cid
	for i, p := range peers {
		root, err := p.whole(authz.AsOperator(t.Context()))
		if err != nil {
			t.Fatalf("files of peer %d: %v", i, err)
		}
		if i == 0 {
			first = root
		} else if root != first {
			t.Errorf("peer %d shows %s, the first one %s", i, root, first)
		}
	}
}

// The leader dies at each step of a change. Afterwards every peer has the acknowledged files with
// all blocks. The interrupted change is complete or absent, and the files can be changed.
func TestLeaderDiesInTheMiddleOfAChange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		step    files.Step
		present bool
	}{
		{"its blocks stored", files.Changed, false},
		{"its blocks synced", files.Synced, false},
		{"its blocks held by a majority", files.Held, false},
		{"committed and not answered", files.Committed, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			peers := startFilePeers(t)
			leader, others := leads(t, peers)
			ctx, cancel := context.WithCancel(authz.AsOperator(t.Context()))
			defer cancel()
			for _, name := range []string{"acknowledged", "acknowledged too"} {
				testkit.Must(t, leader.put(ctx, name))
			}
			leader.deadly.Store(int32(c.step) + 1)
			answered := make(chan error, 1)
			go func() { answered <- leader.put(ctx, "under way") }()
			<-leader.died
			leader.stop()
			if err := <-answered; err == nil {
				t.Error("a dead peer has acknowledged the change")
			}

			next, _ := leads(t, others)
			expectSame(t, others...)
			for _, p := range others {
				for _, name := range []string{"acknowledged", "acknowledged too"} {
					if !p.shows(name) {
						t.Errorf("%q is lost", name)
					}
				}
				if p.shows("under way") != c.present {
					t.Errorf("the change under way is there: %v", !c.present)
				}
			}
			testkit.Must(t, next.put(ctx, "afterwards"))
			leader.deadly.Store(0)
			leader.start(t)
			leader.awaitReady()
			expectSame(t, peers...)
			if !leader.shows("afterwards") {
				t.Error("the restarted peer lacks later changes")
			}
		})
	}
}

// An acknowledged change survives the death of the leader.
func TestLeaderDiesAfterItsAnswer(t *testing.T) {
	t.Parallel()
	peers := startFilePeers(t)
	for n := range 2 {
		leader, others := leads(t, peers)
		name := fmt.Sprintf("file %d", n)
		testkit.Must(t, leader.put(authz.AsOperator(t.Context()), name))
		leader.stop()
		leads(t, others)
		expectSame(t, others...)
		if !others[0].shows(name) || !others[1].shows(name) {
			t.Errorf("%s was acknowledged and is lost", name)
		}
		leader.start(t)
		leader.awaitReady()
	}
	expectSame(t, peers...)
}

// Two peers change the files concurrently, and keep each other's changes.
func TestConcurrentWritersConflict(t *testing.T) {
	peers := startFilePeers(t)
	const rounds = 20
	var all sync.WaitGroup
	for i, p := range peers {
		all.Go(func() {
			for n := range rounds {
				name := fmt.Sprintf("%d-%d", i, n)
				for {
					err := p.put(authz.AsOperator(t.Context()), name)
					if err == nil {
						break
					}
					if !errors.Is(err, consensus.ErrConflict) {
						t.Errorf("put %s: %v", name, err)
						return
					}
				}
			}
		})
	}
	all.Wait()
	expectSame(t, peers...)
	for i := range peers {
		for n := range rounds {
			if name := fmt.Sprintf("%d-%d", i, n); !peers[0].shows(name) {
				t.Errorf("%s was acknowledged and is lost", name)
			}
		}
	}
}

// Without the root directory on any peer, commands end with an error instead of waiting for it.
func TestMissingRootIsAnError(t *testing.T) {
	t.Parallel()
	p := newFilePeer(t, t.TempDir(), freePorts(t, 1)[0], nil)
	p.awaitReady()
	testkit.Must(t, p.put(authz.AsOperator(t.Context()), "file"))
	root, err := p.Files().Root()
	if err == nil {
		err = p.Node().Blockstore.DeleteBlock(t.Context(), root)
	}
	testkit.Must(t, err)
	_, release, err := p.Files().Read(authz.AsOperator(t.Context()), false)
	if err == nil {
		release()
	}
	if status, ok := errors.AsType[interface {
		error
		HTTPStatus() int
	}](err); !ok || status.HTTPStatus() != http.StatusGatewayTimeout {
		t.Errorf("read files without their root: %v, want an error with status 504", err)
	}
}
