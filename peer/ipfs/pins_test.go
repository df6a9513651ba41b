package ipfs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	"github.com/underlay/underlay/test/testkit"
)

func TestPinChangesMode(t *testing.T) {
	node := newNode(t)
	pins := newPins(t, node)
	tr := addTree(t, node, "modes")
	direct, recursive := pinOf(tr.root, clusterapi.PinModeDirect),
		pinOf(tr.root, clusterapi.PinModeRecursive)
	for _, step := range []struct {
		name string
		do   func() error
		want clusterapi.IPFSPinStatus
	}{
		{"unpin what is not pinned", func() error {
			return pins.Unpin(t.Context(), tr.root.Cid())
		}, clusterapi.IPFSPinStatusUnpinned},
		{"direct", func() error { return pins.PinLocally(t.Context(), direct) },
			clusterapi.IPFSPinStatusDirect},
		{"direct again", func() error { return pins.PinLocally(t.Context(), direct) },
			clusterapi.IPFSPinStatusDirect},
		{"direct to recursive", func() error {
			return pins.PinLocally(t.Context(), recursive)
		}, clusterapi.IPFSPinStatusRecursive},
		{"recursive again", func() error {
			return pins.PinLocally(t.Context(), recursive)
		}, clusterapi.IPFSPinStatusRecursive},
		{"recursive to direct", func() error {
			return pins.PinLocally(t.Context(), direct)
		}, clusterapi.IPFSPinStatusDirect},
		{"unpin direct", func() error {
			return pins.Unpin(t.Context(), tr.root.Cid())
		}, clusterapi.IPFSPinStatusUnpinned},
		{"recursive", func() error {
			return pins.PinLocally(t.Context(), recursive)
		}, clusterapi.IPFSPinStatusRecursive},
		{"unpin recursive", func() error {
			return pins.Unpin(t.Context(), tr.root.Cid())
		}, clusterapi.IPFSPinStatusUnpinned},
	} {
		if err := step.do(); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		got, err := pins.Status(t.Context(), tr.root.Cid())
		if err != nil || got != step.want {
			t.Fatalf("%s: status is %v, %v; want %v", step.name, got, err, step.want)
		}
		for _, pin := range []clusterapi.Pin{direct, recursive} {
			held, err := pins.Has(t.Context(), pin)
			if want := statusOf(wantedMode(pin)) == step.want; err != nil || held != want {
				t.Errorf("%s: has the %v pin: %v, %v; want %v", step.name, pin.Mode, held, err, want)
			}
		}
	}
}

func TestIndirectPinIsNotAPin(t *testing.T) {
	node := newNode(t)
	pins := newPins(t, node)
	tr := addTree(t, node, "indirect")
	testkit.Must(t, pins.PinLocally(t.Context(), pinOf(tr.root, clusterapi.PinModeRecursive)))
	if status, err := pins.Status(t.Context(), tr.left.Cid()); err != nil ||
		status != clusterapi.IPFSPinStatusUnpinned {
		t.Errorf("status of a leaf: %v, %v", status, err)
	}
}

func TestEachListsEveryPinOnce(t *testing.T) {
	node := newNode(t)
	pins := newPins(t, node)
	want := make(map[cid.Cid]clusterapi.IPFSPinStatus)
	for i, name := range []string{"a", "b", "c", "d"} {
		tr := addTree(t, node, name)
		pin := pinOf(tr.root, clusterapi.PinMode(i%2)) // alternately recursive and direct
		testkit.Must(t, pins.PinLocally(t.Context(), pin))
		want[tr.root.Cid()] = statusOf(wantedMode(pin))
	}
	got := make(map[cid.Cid]clusterapi.IPFSPinStatus)
	err := pins.Each(t.Context(), func(c cid.Cid, s clusterapi.IPFSPinStatus) error {
		if _, twice := got[c]; twice {
			t.Errorf("%s is listed twice", c)
		}
		got[c] = s
		return nil
	})
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("listed %v, %v; want %v", got, err, want)
	}

	fault, calls := errors.New("enough"), 0
	err = pins.Each(t.Context(), func(cid.Cid, clusterapi.IPFSPinStatus) error {
		calls++
		return fault
	})
	if !errors.Is(err, fault) || calls != 1 {
		t.Errorf("a failing callback gives %v after %d calls", err, calls)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := pins.Each(ended, func(cid.Cid,
		clusterapi.IPFSPinStatus) error {
		return nil
	}); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled listing gives %v", err)
	}
}

func TestFetchFromAnotherNode(t *testing.T) {
	source, target := newNode(t), newNode(t)
	testkit.Connect(t, target.PeerHost, source.PeerHost)
	pins := newPins(t, target)
	ctx := within(t, 20*time.Second)

	tr := addTree(t, source, "fetched whole")
	progress, asked := new(merkledag.ProgressTracker), new(merkledag.ProgressTracker)
	if err := pins.FetchOnto(asked.DeriveContext(ctx), pinOf(tr.root, clusterapi.PinModeRecursive),
		FetchOptions{Progress: progress}); err != nil {
		t.Fatal(err)
	}
	if got := stored(t, target, tr.root.Cid(), tr.left.Cid(), tr.right.Cid()); !slices.Equal(got,
		[]bool{true, true, true}) {
		t.Errorf("stored after a recursive fetch: %v", got)
	}
	if progress.Value() != 3 || asked.Value() != 3 {
		t.Errorf("progress is %d blocks, and %d for the command; want 3", progress.Value(), asked.Value())
	}

	tr = addTree(t, source, "fetched at the top")
	if err := pins.FetchOnto(ctx, pinOf(tr.root, clusterapi.PinModeDirect),
		FetchOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := stored(t, target, tr.root.Cid(), tr.left.Cid(), tr.right.Cid()); !slices.Equal(got,
		[]bool{true, false, false}) {
		t.Errorf("stored after a direct fetch: %v", got)
	}
	if status, err := pins.Status(ctx, tr.root.Cid()); err != nil ||
		status != clusterapi.IPFSPinStatusUnpinned {
		t.Errorf("fetching alone pinned: %v, %v", status, err)
	}
}

// A leaf that is here is not read, but counts as progress of the pin and the command.
func TestFetchCountsLeavesThatAreHere(t *testing.T) {
	source, target := newNode(t), newNode(t)
	testkit.Connect(t, target.PeerHost, source.PeerHost)
	root, leaves := new(merkledag.ProtoNode), rawBlocks(2)
	for _, l := range leaves {
		testkit.Must(t, errors.Join(root.AddNodeLink("", l), source.DAG.Add(t.Context(), l)))
	}
	if err := errors.Join(source.DAG.Add(t.Context(), root),
		target.DAG.Add(t.Context(), leaves[0])); err != nil {
		t.Fatal(err)
	}
	progress, asked := new(merkledag.ProgressTracker), new(merkledag.ProgressTracker)
	ctx := asked.DeriveContext(within(t, 20*time.Second))
	if err := newPins(t, target).FetchOnto(ctx, pinOf(root, clusterapi.PinModeRecursive),
		FetchOptions{Progress: progress}); err != nil {
		t.Fatal(err)
	}
	if got := stored(t, target, root.Cid(), leaves[0].Cid(), leaves[1].Cid()); slices.Contains(
		got, false) {
		t.Errorf("stored after the fetch: %v", got)
	}
	size := len(root.RawData()) + len(leaves[0].RawData()) + len(leaves[1].RawData())
	want := merkledag.ProgressStat{Nodes: 3, Bytes: uint64(size)}
	if progress.ProgressStat() != want || asked.ProgressStat() != want {
		t.Errorf("progress is %v, and %v for the command; want %v", progress.ProgressStat(),
			asked.ProgressStat(), want)
	}
}

func TestFetchDialsOrigins(t *testing.T) {
	source, target := newNode(t), newNode(t)
	tr := addTree(t, source, "at its origin")
	pin := pinOf(tr.root, clusterapi.PinModeRecursive)
	pin.Origins = Addrs(source)
	if len(pin.Origins) == 0 {
		t.Fatal("the source has no addresses")
	}
	nameless, err := clusterapi.NewMultiaddr("/ip4/127.0.0.1/tcp/1")
	testkit.Must(t, err)
	pin.Origins = append(pin.Origins, nameless)
	if err := newPins(t, target).FetchOnto(within(t, 20*time.Second), pin,
		FetchOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := stored(t, target, tr.left.Cid()); !got[0] {
		t.Error("the leaf is not stored")
	}
}

// The first dial fails, as when the origin dials this node at the same moment.
func TestFetchDialsAnOriginAgain(t *testing.T) {
	t.Parallel()
	source, target := newNode(t), newNode(t)
	pin := pinOf(addTree(t, source, "behind a failed dial").root, clusterapi.PinModeRecursive)
	pin.Origins = Addrs(source)
	for _, origin := range pin.Origins {
		address, id := peer.SplitAddr(origin.Value())
		target.PeerHost.Network().(*swarm.Swarm).Backoff().AddBackoff(id, address)
	}
	if err := newPins(t, target).FetchOnto(within(t, 40*time.Second), pin,
		FetchOptions{}); err != nil {
		t.Fatal(err)
	}
}

// An origin that does not answer delays nothing, because another node may have the content.
func TestFetchDoesNotWaitForOrigins(t *testing.T) {
	node, source := newNode(t), newNode(t)
	testkit.Connect(t, node.PeerHost, source.PeerHost)
	tr := addTree(t, source, "not at its origin")
	pins := newPins(t, node)
	pins.node = CopyNode(node)
	pins.node.PeerHost = silentHost{node.PeerHost}
	pin := pinOf(tr.root, clusterapi.PinModeRecursive)
	for n := range 3 {
		id, err := peer.Decode([]string{
			"12D3KooWBdmLJjhpgJ9KZgLM3f894ff9xyBfPvPjFNn7MKJpyrC2",
			"12D3KooWMKGkhgbyonn68fA97ovFHzueaA8g1UwV4DzSvCo2Wwcw",
			"12D3KooWPqku2RWkMLsQHN2CskxZVg9t3NJ9nziubN3q2MVzvSMT",
		}[n])
		testkit.Must(t, err)
		origin, err := clusterapi.NewMultiaddr(fmt.Sprintf("%s/p2p/%s", source.PeerHost.Addrs()[0], id))
		testkit.Must(t, err)
		pin.Origins = append(pin.Origins, origin)
	}
	ctx := within(t, 20*time.Second)
	err := pins.FetchOnto(ctx, pin, FetchOptions{})
	if err != nil || ctx.Err() != nil {
		t.Errorf("fetch: %v; its context: %v", err, ctx.Err())
	}
}

// silentHost is a host whose dials end only when they are cancelled.
type silentHost struct{ host.Host }

func (silentHost) Connect(ctx context.Context, _ peer.AddrInfo) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestFetchEndsWithItsContext(t *testing.T) {
	pins := newPins(t, newNode(t))
	tr := makeTree(t, "nowhere")
	for _, mode := range []clusterapi.PinMode{clusterapi.PinModeRecursive, clusterapi.PinModeDirect} {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		err := pins.FetchOnto(ctx, pinOf(tr.root, mode), FetchOptions{})
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v fetch of what nobody has: %v", mode, err)
		}
	}
}
