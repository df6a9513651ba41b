package rpc

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// refsLocal lists blocks through a peer, and fails on duplicates.
func (r *rpcRig) refsLocal(command string, header ...string) map[string]bool {
	r.t.Helper()
	reply := proxytest.Do(r.t, http.MethodPost, r.Command(command, nil, "encoding", "text"),
		nil, header...)
	if reply.StatusCode != http.StatusOK {
		r.t.Fatalf("%s: %d, %s", command, reply.StatusCode, reply.Text)
	}
	listed := make(map[string]bool)
	for line := range strings.Lines(reply.Text) {
		c, err := cid.Decode(strings.TrimSpace(line))
		if err != nil {
			r.t.Fatalf("%s: %q: %v", command, line, err)
		}
		if listed[string(c.Hash())] {
			r.t.Errorf("%s lists %s twice", command, c)
		}
		listed[string(c.Hash())] = true
	}
	return listed
}

func TestLocalBlocksAreThoseOfAllPeers(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 3)
	var all []*merkledag.ProtoNode
	for i := range 40 {
		n := branch(t, fmt.Sprint("block ", i))
		all = append(all, n)
		for j, r := range rigs { // every combination of peers
			if i%8>>j&1 == 1 {
				r.store(n)
			}
		}
	}
	for _, command := range []string{"refs/local", "repo/ls"} {
		for _, r := range rigs {
			listed := r.refsLocal(command)
			for i, n := range all {
				if want := i%8 != 0; listed[string(n.Cid().Hash())] != want {
					t.Errorf("%s: block %d is listed: %t", command, i, !want)
				}
			}
		}
	}
	alone := rigs[0].refsLocal("refs/local", member.Header, "peer-2")
	for i, n := range all {
		if want := i%8>>1&1 == 1; alone[string(n.Cid().Hash())] != want {
			t.Errorf("of one peer: block %d is listed: %t", i, !want)
		}
	}
	down := rigs[2].self
	down.SetAddr(down, "")
	reply := rigs[0].post("refs/local", nil)
	if got := reply.Header.Get(member.UnreachableHeader); got != down.ID().String() {
		t.Errorf("without a peer: unreachable %q", got)
	}
}

// reader is a command that reads content.
type reader struct {
	command string
	arg     cid.Cid
	options []string
	want    string // contained in the response
}

func TestOfflineReadsWhatAnyPeerHas(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 3)
	leaf := merkledag.NodeWithData(unixfs.FilePBData([]byte("some content"), 12))
	dir := unixfs.EmptyDirNode()
	if err := dir.AddNodeLink("leaf", leaf); err != nil {
		t.Fatal(err)
	}
	huge := branch(t, strings.Repeat("x", 5<<20)+"end") // too large for the block exchange
	rigs[2].store(leaf, dir, huge)
	for _, c := range []reader{
		{"block/get", leaf.Cid(), nil, "some content"},
		{"block/get", huge.Cid(), nil, "xend"},
		{"block/stat", leaf.Cid(), nil, `"Size":`},
		{"cat", leaf.Cid(), nil, "some content"},
		{"get", dir.Cid(), nil, "some content"},
		{"ls", dir.Cid(), nil, `"Name":"leaf"`},
		{"refs", dir.Cid(), nil, leaf.Cid().String()},
		{"dag/get", dir.Cid(), nil, `"Links"`},
		{"dag/stat", dir.Cid(), []string{"progress", "false"}, `"NumBlocks":2`},
		{"dag/export", dir.Cid(), nil, "some content"},
	} {
		options := append([]string{"offline", "true"}, c.options...)
		reply := rigs[0].post(c.command, []string{c.arg.String()}, options...)
		if late := reply.Trailer.Get(fault.StreamError); reply.StatusCode != http.StatusOK ||
			late != "" || !strings.Contains(reply.Text, c.want) {
			t.Errorf("%s: %d, trailer %q, %q", c.command, reply.StatusCode, late, reply.Text)
		}
	}
	if rigs[0].has(leaf) || rigs[0].has(dir) {
		t.Error("reading offline has stored blocks")
	}
	// A request that names a peer sees only the blocks of that peer.
	reply := proxytest.Do(t, http.MethodPost, rigs[0].Command("cat", []string{leaf.Cid().String()},
		"offline", "true"), nil, member.Header, "peer-2")
	if reply.StatusCode != http.StatusInternalServerError ||
		!strings.Contains(reply.Text, "block was not found locally") {
		t.Errorf("of one peer: %d, %s", reply.StatusCode, reply.Text)
	}
}

func TestOfflineFailsAsKuboDoes(t *testing.T) {
	r := newRPCRigs(t, 2)[0]
	nowhere := branch(t, "nowhere").Cid().String()
	for command, prefix := range map[string]string{"block/get": "", "block/stat": "",
		"pin/add": "pin: "} {
		var failure proxytest.KuboError
		reply := r.post(command, []string{nowhere}, "offline", "true")
		reply.Decode(t, &failure)
		if want := prefix + "block was not found locally (offline): ipld: could not find " +
			nowhere; reply.StatusCode != http.StatusInternalServerError || failure.Message != want {
			t.Errorf("%s: %d, %q", command, reply.StatusCode, failure.Message)
		}
	}
}

// An offline pin still fetches blocks from other peers before it is acknowledged.
func TestPinAddOfflineFetchesFromThePeers(t *testing.T) {
	rigs := newRPCRigs(t, 2)
	other := rigs[1].node.PeerHost
	if err := rigs[0].node.PeerHost.Connect(t.Context(),
		peer.AddrInfo{ID: other.ID(), Addrs: other.Addrs()}); err != nil {
		t.Fatal(err)
	}
	leaf := branch(t, "leaf")
	root := branch(t, "root", leaf)
	rigs[1].store(leaf, root)
	reply := rigs[0].post("pin/add", []string{root.Cid().String()}, "offline", "true")
	if reply.StatusCode != http.StatusOK {
		t.Fatalf("pin add: %d, %s", reply.StatusCode, reply.Text)
	}
	if !rigs[0].has(leaf) || !rigs[0].has(root) {
		t.Error("the blocks were not fetched")
	}
	if has, err := rigs[0].pinset.Has(t.Context(), clusterapi.NewCid(root.Cid())); err != nil || !has {
		t.Errorf("in the pinset: %t, %v", has, err)
	}
}

func TestPinVerifyReadsWhatAnyPeerHas(t *testing.T) {
	rigs := newRPCRigs(t, 2)
	here, there := branch(t, "here"), branch(t, "there")
	root := branch(t, "root", here, there)
	rigs[0].store(here, root)
	rigs[1].store(there)
	if _, err := rigs[0].pinset.PinAndCommit(t.Context(), root.Cid(), clusterapi.PinModeRecursive, "",
		true); err != nil {
		t.Fatal(err)
	}
	verify := func() string { return rigs[0].post("pin/verify", nil, "verbose", "true").Text }
	if got := verify(); !strings.Contains(got, `"Ok":true`) {
		t.Errorf("complete pin: %s", got)
	}
	if err := rigs[1].node.Blockstore.DeleteBlock(t.Context(), there.Cid()); err != nil {
		t.Fatal(err)
	}
	if got := verify(); !strings.Contains(got, there.Cid().String()) ||
		strings.Contains(got, `"Ok":true`) {
		t.Errorf("incomplete pin: %s", got)
	}
}

func TestBlockRmRemovesFromAllPeers(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 3)
	both, pinned := branch(t, "both"), branch(t, "pinned")
	for _, r := range rigs[1:] {
		r.store(both, pinned)
	}
	if _, err := rigs[0].pinset.PinAndCommit(t.Context(), pinned.Cid(), clusterapi.PinModeRecursive, "",
		true); err != nil {
		t.Fatal(err)
	}
	remove := func(n ipld.Node, options ...string) (removed struct{ Hash, Error string }) {
		t.Helper()
		reply := rigs[0].post("block/rm", []string{n.Cid().String()}, options...)
		if reply.StatusCode != http.StatusOK {
			t.Fatalf("block rm: %d, %s", reply.StatusCode, reply.Text)
		}
		reply.Decode(t, &removed)
		return removed
	}
	if got := remove(both); got.Hash != both.Cid().String() || got.Error != "" {
		t.Errorf("block of other peers: %+v", got)
	}
	if got, want := remove(both).Error, "ipld: could not find "+both.Cid().String(); got != want {
		t.Errorf("missing block: %q, want %q", got, want)
	}
	if got := remove(both, "force", "true"); got.Error != "" {
		t.Errorf("missing block with force: %q", got.Error)
	}
	want := pin.Pinned{Key: pinned.Cid(), Mode: pin.Recursive}.String()
	if got := remove(pinned).Error; got != want {
		t.Errorf("pinned block: %q, want %q", got, want)
	}
	for i, r := range rigs {
		if r.has(both) || r.has(pinned) != (i > 0) {
			t.Errorf("peer %d has the removed block: %t, the pinned block: %t", i+1, r.has(both),
				r.has(pinned))
		}
	}
	rigs[2].store(both)
	rigs[1].self.SetAddr(rigs[1].self, "")
	if got := remove(both).Error; !strings.Contains(got, rigs[1].self.ID().String()) ||
		rigs[2].has(both) {
		t.Errorf("with an unreachable peer: %q, still on another: %t", got, rigs[2].has(both))
	}
}

// block rm asks all peers for the block and continues after the first yes. The question may reach
// another peer when its removal has begun.
func TestLateQuestionDoesNotStopBlockRm(t *testing.T) {
	t.Parallel()
	r := newRPCRig(t)
	n, store := branch(t, "asked for"), r.node.Blockstore
	r.store(n)
	defer store.GCLock(t.Context()).Unlock(t.Context())
	marks, err := (&clusterBlocks{GCBlockstore: store}).handleHas(t.Context(), []byte(n.String()))
	if string(marks) != "1" || err != nil {
		t.Fatalf("the peer answers %q, %v", marks, err)
	}
	if err := store.DeleteBlock(t.Context(), n.Cid()); err != nil {
		t.Errorf("remove the block: %v", err)
	}
}

// newPeerBeside makes a peer in a cluster with one other member, which runs handler.
func newPeerBeside(t *testing.T, handler http.HandlerFunc) (r *rpcRig, other proxytest.Member) {
	t.Helper()
	network := proxytest.NewNetwork()
	r = joinRPC(t, network, "here", nil)
	other = network.Join(t, "there")
	l := proxytest.Listen(t)
	proxytest.Serve(t, l, handler, time.Second)
	network.SetAddr(other, l.Addr().String())
	return r, other
}

func TestIncompleteListIsAnError(t *testing.T) {
	listed := cid.NewCidV1(cid.Raw, branch(t, "listed").Cid().Hash())
	r, other := newPeerBeside(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(w, listed)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler) // as if the peer crashed
	})
	reply := r.post("refs/local", nil)
	if got := reply.Trailer.Get(fault.StreamError); !strings.Contains(got, other.ID().String()) {
		t.Errorf("the trailer is %q after %s", got, reply.Text)
	}
}

func TestBlocksOfOtherPeersAreChecked(t *testing.T) {
	r, _ := newPeerBeside(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "something else")
	})
	reply := r.post("block/get", []string{branch(t, "wanted").Cid().String()}, "offline", "true")
	if reply.StatusCode != http.StatusInternalServerError ||
		!strings.Contains(reply.Text, "block was not found locally") {
		t.Errorf("status %d, %s", reply.StatusCode, reply.Text)
	}
}

func TestAListEndsWithItsReader(t *testing.T) {
	ended := make(chan struct{})
	r, _ := newPeerBeside(t, func(w http.ResponseWriter, r *http.Request) {
		defer close(ended)
		for i := 0; r.Context().Err() == nil; i++ {
			fmt.Fprintln(w, testkit.BlockCID(fmt.Sprint(i)))
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	blocks := newClusterBlocks(r.node.Blockstore, r.self)
	keys, err := blocks.AllKeysChan(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for range 5000 {
		<-keys
	}
	cancel()
	select {
	case <-ended:
	case <-time.After(proxytest.Timeout):
		t.Error("the other peer still lists its blocks")
	}
	for range keys { // ends when the channel is closed
	}
}

// "refs local | xargs block rm" removes what nothing needs. refs local lists blocks under other
// CIDs than pins and files have.
func TestBlockRmSparesPinsAndFiles(t *testing.T) {
	r := newRPCRig(t)
	leaf := merkledag.NodeWithData([]byte("leaf"))
	root := branch(t, "root", leaf)
	r.store(leaf, root)
	if _, err := r.pinset.PinAndCommit(t.Context(), root.Cid(), clusterapi.PinModeRecursive, "", true); err != nil {
		t.Fatal(err)
	}
	if reply := r.uploadTo(r.Command("files/write", []string{"/f"}, "create", "true"),
		"a file"); reply.StatusCode != http.StatusOK {
		t.Fatal(reply.Text)
	}
	files, err := r.files.Root()
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]cid.Cid{"pin": root.Cid(), "block below a pin": leaf.Cid(),
		"files": files} {
		for _, codec := range []uint64{cid.DagProtobuf, cid.Raw} {
			replay := cid.NewCidV1(codec, c.Hash())
			if reply := r.post("block/rm", []string{replay.String()}); !strings.Contains(reply.Text,
				"pinned") {
				t.Errorf("%s as %s: %s, want an error about its pin", name, replay, reply.Text)
			}
		}
	}
	if reply := r.post("files/read", []string{"/f"}); reply.Text != "a file" {
		t.Errorf("the file afterwards: %s", reply.Text)
	}
}
