package publicnet

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p-kad-dht/amino"
	kbucket "github.com/libp2p/go-libp2p-kbucket"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// folder stores a folder with some entries.
func folder(t *testing.T, s *Service, entries ...ipld.Node) ipld.Node {
	t.Helper()
	dir := unixfs.EmptyDirNode()
	for i, entry := range entries {
		testkit.Must(t, dir.AddNodeLink(fmt.Sprint(i), entry))
	}
	testkit.Must(t, s.o.Node.DAG.AddMany(t.Context(), append(entries, dir)))
	return dir
}

func rawFiles(name string, n int) (files []ipld.Node) {
	for i := range n {
		files = append(files, merkledag.NewRawNode(fmt.Append(nil, name, i)))
	}
	return files
}

// provided counts the blocks for which a node has a provider.
func provided(t *testing.T, at *core.IpfsNode, blocks ...ipld.Node) (n int) {
	for _, b := range blocks {
		found, err := at.DHT.LAN.ProviderStore().GetProviders(t.Context(), b.Cid().Hash())
		testkit.Must(t, err)
		n += len(found)
	}
	return n
}

func awaitIdle(t *testing.T, s *Service) {
	t.Helper()
	testkit.Eventually(t, time.Minute, "all is announced",
		func() bool { return s.Health().Waiting == 0 })
}

// The members may be the only DHT servers of a private network.
func TestAnnounceToMembersInAPrivateNetwork(t *testing.T) {
	s := newService(t)
	s.o.Public = false
	background(t, s.serveQueues)
	member := meet(t, s, true)
	file := rawFiles("private", 1)[0]
	root := folder(t, s, file)
	pinLocally(t, s, root.Cid())
	s.Pinned(root.Cid())
	testkit.Eventually(t, time.Minute, "the member has the records",
		func() bool { return provided(t, member, root, file) == 2 })
}

// Files and folders are announced, but not the chunks of a file. A member is no recipient that
// counts. A new version sends only its difference.
func TestAnnounceTrees(t *testing.T) {
	s := newService(t)
	background(t, s.serveQueues)
	chunked, err := importer.BuildDagFromReader(s.o.Node.DAG,
		chunk.NewSizeSplitter(bytes.NewReader([]byte("two parts")), 5))
	testkit.Must(t, err)
	part, err := chunked.Links()[0].GetNode(t.Context(), s.o.Node.DAG)
	testkit.Must(t, err)
	files := rawFiles("large", smallTree+1)
	large, small := folder(t, s, files...), folder(t, s, chunked)
	root := folder(t, s, large, small)
	member := meet(t, s, true)
	testkit.Eventually(t, time.Minute, "the member is in the table", func() bool {
		return s.o.Node.DHT.LAN.RoutingTable().Find(member.Identity) != ""
	})
	if s.newSweep() != nil {
		t.Error("a node that knows only members starts to announce")
	}
	pinLocally(t, s, root.Cid())
	s.Pinned(root.Cid())
	first := meet(t, s, false)
	awaitIdle(t, s)
	all := append(files, root, large, small, chunked)
	if n := provided(t, first, all...); n != len(all) || provided(t, first, part) > 0 {
		t.Errorf("got records of %d of %d files and folders, and of %d chunks", n, len(all),
			provided(t, first, part))
	}

	second := meet(t, s, false)
	testkit.Eventually(t, time.Minute, "the second node is in the table", func() bool {
		return s.o.Node.DHT.LAN.RoutingTable().Find(second.Identity) != ""
	})
	added := rawFiles("new", 1)[0]
	next := folder(t, s, large, small, added)
	pinLocally(t, s, next.Cid())
	s.Pinned(next.Cid())
	awaitIdle(t, s)
	fresh, old := provided(t, second, next, added), provided(t, second, all...)
	if fresh != 2 || old > 0 {
		t.Errorf("a new version: got %d new and %d old records, want 2 and 0", fresh, old)
	}
}

// A restart between a folder and its files must not hide the files.
func TestResumeUnfinishedTree(t *testing.T) {
	s := newService(t)
	file := rawFiles("late", 1)[0]
	inner := folder(t, s, file)
	root := folder(t, s, inner)
	stop := background(t, s.serveQueues)
	pinLocally(t, s, root.Cid())
	s.Pinned(root.Cid())
	testkit.Eventually(t, time.Minute, "the tree is marked", func() bool {
		restarted := &Service{o: s.o, strategy: s.strategy, backlog: newJobQueue()}
		testkit.Must(t, restarted.resume(t.Context()))
		return restarted.backlog.len() == 1
	})
	stop()
	outside := meet(t, s, false)
	testkit.Must(t, s.deliver(t.Context(), []cid.Cid{root.Cid(), inner.Cid()}))
	background(t, s.serveQueues)
	testkit.Eventually(t, time.Minute, "the file is announced", func() bool {
		return provided(t, outside, file) == 1
	})
	awaitIdle(t, s)
	testkit.Must(t, s.resume(t.Context()))
	if n := s.backlog.len(); n > 0 {
		t.Errorf("%d finished trees are still marked", n)
	}
}

// In a network of real size, neighbours share a lookup and still reach their own nearest nodes.
func TestNeighboursReachTheirNearestNodes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	network := make([]peer.ID, 2000)
	for i := range network {
		network[i] = peer.ID(fmt.Sprint(random.Uint64()))
	}
	var blocks []cid.Cid
	for _, file := range rawFiles("file", 20_000) {
		blocks = append(blocks, file.Cid())
	}
	nearest := func(r record) []peer.ID {
		return kbucket.SortClosestPeers(network, r.at)[:amino.DefaultBucketSize]
	}
	lookups := 0
	for left := inKeyOrder(blocks); len(left) > 0; lookups++ {
		nodes := nearest(left[0])
		_, to := neighbours(left, 0, nodes)
		reached := 0
		for _, id := range nearest(left[to-1]) { // the farthest neighbour
			if slices.Contains(nodes, id) {
				reached++
			}
		}
		if reached < amino.DefaultBucketSize/4 {
			t.Errorf("a record reaches %d of its nearest nodes", reached)
		}
		left = left[to:]
	}
	if lookups > len(network)/8 {
		t.Errorf("got %d lookups in a network of %d nodes", lookups, len(network))
	}
}

// The strategy "roots" covers direct pins too. A mirror keeps the blocks above its pieces that way.
func TestAnnounceOnlyRoots(t *testing.T) {
	s := newService(t)
	var conf kuboconfig.Config
	conf.Provide.Strategy = kuboconfig.NewOptionalString("roots")
	s.strategy = strategyOf(&conf, true)
	background(t, s.serveQueues)
	file := rawFiles("inside", 1)[0]
	piece := folder(t, s, file)
	above := folder(t, s, piece)
	pinLocally(t, s, piece.Cid())
	testkit.Must(t, s.o.Pins.PinLocally(t.Context(), clusterapi.PinWithOpts(
		clusterapi.NewCid(above.Cid()), clusterapi.PinOptions{Mode: clusterapi.PinModeDirect})))
	s.Pinned(piece.Cid())
	s.Pinned(above.Cid())
	outside := meet(t, s, false)
	awaitIdle(t, s)
	pins, files := provided(t, outside, piece, above), provided(t, outside, file)
	if pins != 2 || files > 0 {
		t.Errorf("got records of %d pins and %d files, want 2 and 0", pins, files)
	}
}

// Without the option, the loop would run until its context ends.
func TestNoSelfChecks(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), firstCheck/2)
	defer cancel()
	s := &Service{o: Options{NoSelfChecks: true}}
	s.serveSelfChecks(ctx)
	testkit.Must(t, ctx.Err())
}
