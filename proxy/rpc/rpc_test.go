package rpc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/accounts/accountstest"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

// rpcRig is the RPC API of a real node, with a pinset in a map.
type rpcRig struct {
	*proxytest.Server
	t        testing.TB
	node     *core.IpfsNode
	pinset   *mapPinset
	keys     *memoryKeys
	files    *fakeFiles
	pins     *ipfs.LocalPins
	self     proxytest.Member
	options  Options
	settings *fakeSettings
	dropped  atomic.Int32 // calls of DropUnwanted
}

func newRPCRig(t testing.TB) *rpcRig {
	t.Helper()
	return joinRPC(t, proxytest.NewNetwork(), "peer-1", nil)
}

// newRPCRigs makes several peers that share a pinset.
func newRPCRigs(t testing.TB, n int) []*rpcRig {
	t.Helper()
	network := proxytest.NewNetwork()
	var pinset *mapPinset
	rigs := make([]*rpcRig, n)
	for i := range rigs {
		rigs[i] = joinRPC(t, network, fmt.Sprintf("peer-%d", i+1), pinset)
		pinset = rigs[i].pinset
	}
	return rigs
}

// joinRPC adds a peer to the network. configure changes kubo's configuration.
func joinRPC(t testing.TB, network *proxytest.Network, name string, pinset *mapPinset,
	configure ...func(*kuboconfig.Config)) *rpcRig {
	t.Helper()
	node, dir := newNode(t, configure...)
	conf, err := node.Repo.Config()
	if err != nil {
		t.Fatal(err)
	}
	if pinset == nil {
		pinset = newMapPinset(node.DAG)
	}
	pins, err := ipfs.NewLocalPins(node, reach.Rule{})
	if err != nil {
		t.Fatal(err)
	}
	l, calls := proxytest.Listen(t), proxytest.Listen(t)
	r := &rpcRig{
		t: t, node: node, pinset: pinset, pins: pins, keys: newMemoryKeys(t), self: network.Join(t, name),
		settings: &fakeSettings{repo: dir, attempts: 1},
	}
	r.files = &fakeFiles{root: node.FilesRoot, self: r.self.ID(), node: node}
	r.options = Options{
		Node: node, Repo: dir, Pinset: pinset, Keys: r.keys, Peers: r.self, Collect: r,
		Settings: r.settings, Files: r.files,
		Size: ipfs.NewConnector(node, pins, dir).RepoStat, Prefetch: http.NotFoundHandler(),
		Stores:   func(ctx context.Context) ([]peer.ID, error) { return member.All(ctx, r.self) },
		Copies:   func(context.Context) (int, error) { return -1, nil },
		Listener: l, Logger: slog.New(slog.DiscardHandler), Stopping: t.Context(),
	}
	rpc, err := New(r.options)
	if err != nil {
		t.Fatalf("make RPC API: %v", err)
	}
	proxytest.Serve(t, calls, r.self, time.Second)
	network.SetAddr(r.self, calls.Addr().String())
	guard := accountstest.NewGuard(t, r.self, accounts.Options{Kubo: conf.API.Authorizations,
		Settings: accounts.Settings{Open: true}})
	none := http.NotFoundHandler()
	r.Server = proxytest.Serve(t, l,
		guard.Wrap(proxy.Handler(proxy.Parts{RPC: rpc.Clients, Debug: none,
			Metrics: none, REST: none, WebUI: none}), accounts.Private), time.Second)
	return r
}

// Collect implements Collector.
func (r *rpcRig) Collect(ctx context.Context, removed func(cid.Cid) error) error {
	return ipfs.NewMaintainer(r.node, r.pins, slog.New(slog.DiscardHandler)).Collect(ctx,
		func(c cid.Cid, _ int) error { return removed(c) })
}

// DropUnwanted implements Collector.
func (r *rpcRig) DropUnwanted(context.Context) error {
	r.dropped.Add(1)
	return nil
}

// NoteRemoval implements Collector.
func (r *rpcRig) NoteRemoval() {}

// post sends a command without a body. options are pairs of name and value.
func (r *rpcRig) post(name string, args []string, options ...string) proxytest.Reply {
	r.t.Helper()
	return proxytest.Do(r.t, http.MethodPost, r.Command(name, args, options...), nil)
}

// store stores blocks on the node without a pin.
func (r *rpcRig) store(nodes ...*merkledag.ProtoNode) {
	r.t.Helper()
	for _, n := range nodes {
		if err := r.node.DAG.Add(r.t.Context(), n); err != nil {
			r.t.Fatalf("store block: %v", err)
		}
	}
}

func (r *rpcRig) has(n *merkledag.ProtoNode) bool {
	r.t.Helper()
	has, err := r.node.Blockstore.Has(r.t.Context(), n.Cid())
	if err != nil {
		r.t.Fatalf("look for block: %v", err)
	}
	return has
}

func TestRPCRespondsLikeKubo(t *testing.T) {
	r := newRPCRig(t)
	var id struct{ ID, AgentVersion string }
	reply := r.post("id", nil)
	reply.Decode(t, &id)
	if reply.StatusCode != http.StatusOK || id.ID != r.node.Identity.String() ||
		!strings.HasPrefix(id.AgentVersion, "kubo/") {
		t.Errorf("id: %d, %+v", reply.StatusCode, id)
	}
	var version struct{ Version string }
	reply = r.post("version", nil)
	reply.Decode(t, &version)
	if reply.StatusCode != http.StatusOK || version.Version == "" {
		t.Errorf("version: %d, %+v", reply.StatusCode, version)
	}
	if reply := r.post("no/such/command", nil); reply.StatusCode != http.StatusNotFound {
		t.Errorf("an unknown command: %d, %s", reply.StatusCode, reply.Text)
	}
	if reply := proxytest.Do(t, http.MethodGet, r.URL+"/elsewhere",
		nil); reply.StatusCode != http.StatusNotFound ||
		!strings.Contains(reply.Text, "404 page not found") {
		t.Errorf("outside the RPC API: %d, %s", reply.StatusCode, reply.Text)
	}
}

func TestRPCKeepsOtherSitesOut(t *testing.T) {
	r := newRPCRig(t)
	for _, c := range []struct {
		name, method, command string
		header                []string
		want                  int
	}{
		{"plain", http.MethodPost, "id", nil, http.StatusOK},
		{"GET", http.MethodGet, "id", nil, http.StatusMethodNotAllowed},
		{"PUT", http.MethodPut, "id", nil, http.StatusMethodNotAllowed},
		{"GET of a collection", http.MethodGet, "repo/gc", nil, http.StatusMethodNotAllowed},
		{"GET of shutdown", http.MethodGet, "shutdown", nil, http.StatusMethodNotAllowed},
		{"another origin", http.MethodPost, "id", []string{"Origin", "https://evil.example"},
			http.StatusForbidden},
		{"another referer", http.MethodPost, "id", []string{"Referer", "https://evil.example/page"},
			http.StatusForbidden},
		{"browser without origin", http.MethodPost, "id", []string{"User-Agent", "Mozilla/5.0"},
			http.StatusForbidden},
		{"repo/gc from another origin", http.MethodPost, "repo/gc",
			[]string{"Origin", "https://evil.example"}, http.StatusForbidden},
		{"own origin", http.MethodPost, "id", []string{"Origin", r.URL}, http.StatusOK},
	} {
		t.Run(c.name, func(t *testing.T) {
			reply := proxytest.Do(t, c.method, r.Command(c.command, nil), nil, c.header...)
			if reply.StatusCode != c.want {
				t.Errorf("status is %d, want %d: %s", reply.StatusCode, c.want, reply.Text)
			}
			if reply.StatusCode == http.StatusMethodNotAllowed &&
				!strings.Contains(reply.Header.Get("Allow"), http.MethodPost) {
				t.Errorf("Allow is %q", reply.Header.Get("Allow"))
			}
		})
	}
}

func TestRPCRefusesToStopThePeer(t *testing.T) {
	r := newRPCRig(t)
	reply := r.post("shutdown", nil)
	var failure proxytest.KuboError
	reply.Decode(t, &failure)
	if reply.StatusCode != http.StatusForbidden || failure.Message == "" || failure.Type != "error" ||
		failure.Code == 0 {
		t.Errorf("status %d, %+v", reply.StatusCode, failure)
	}
	if got := reply.Header.Get("Content-Type"); got != "application/json" {
		t.Errorf("content type is %q", got)
	}
	if got := reply.Header.Get("Server"); !strings.HasPrefix(got, "kubo/") {
		t.Errorf("kubo's headers are missing: %v", reply.Header)
	}
	reply = proxytest.Do(t, http.MethodPost, r.Command("shutdown", nil), nil, "Origin",
		"https://evil.example")
	if reply.StatusCode != http.StatusForbidden || strings.Contains(reply.Text, "service") {
		t.Errorf("from another website: %d, %s", reply.StatusCode, reply.Text)
	}
	if reply := r.post("id", nil); reply.StatusCode != http.StatusOK {
		t.Errorf("id after that: %d, %s", reply.StatusCode, reply.Text)
	}
	if err := r.node.Context().Err(); err != nil {
		t.Errorf("the node stops: %v", err)
	}
}

func TestRPCPinsInThePinset(t *testing.T) {
	r := newRPCRig(t)
	leaf := branch(t, "leaf")
	root := branch(t, "root", leaf)
	r.store(leaf, root)
	if reply := r.post("pin/add", []string{root.Cid().String()}, "name",
		"a name"); reply.StatusCode != http.StatusOK {
		t.Fatalf("pin add: %d, %s", reply.StatusCode, reply.Text)
	}
	committed, err := r.pinset.Get(t.Context(), clusterapi.NewCid(root.Cid()))
	if err != nil || committed.Name != "a name" || committed.Mode != clusterapi.PinModeRecursive {
		t.Errorf("committed %+v, %v", committed, err)
	}
	if _, pinned, err := r.node.Pinning.IsPinned(t.Context(), root.Cid()); err != nil || pinned {
		t.Errorf("the node's own pinner was used: %t, %v", pinned, err)
	}
	var list struct {
		Keys map[string]struct{ Type, Name string }
	}
	r.post("pin/ls", nil, "names", "true").Decode(t, &list)
	if got := list.Keys[root.Cid().String()]; got.Type != "recursive" || got.Name != "a name" {
		t.Errorf("pin ls of the root: %+v of %+v", got, list)
	}
	if got := list.Keys[leaf.Cid().String()]; got.Type != "indirect" {
		t.Errorf("pin ls of the leaf: %+v of %+v", got, list)
	}
	if reply := r.post("pin/rm", []string{root.Cid().String()}); reply.StatusCode != http.StatusOK {
		t.Errorf("pin rm: %d, %s", reply.StatusCode, reply.Text)
	}
	reply := r.post("pin/rm", []string{root.Cid().String()})
	var failure proxytest.KuboError
	reply.Decode(t, &failure)
	if reply.StatusCode != http.StatusInternalServerError ||
		failure.Message != pin.ErrNotPinned.Error() {
		t.Errorf("pin rm once more: %d, %+v", reply.StatusCode, failure)
	}
}

// add uploads one file.
func (r *rpcRig) add(content string, options ...string) proxytest.Reply {
	r.t.Helper()
	return r.upload("add", content, options...)
}

func TestRPCAddPinsInThePinset(t *testing.T) {
	r := newRPCRig(t)
	var added struct{ Hash string }
	reply := r.add("content")
	reply.Decode(t, &added)
	c, err := cid.Decode(added.Hash)
	if err != nil || reply.StatusCode != http.StatusOK {
		t.Fatalf("add: %d, %s, %v", reply.StatusCode, reply.Text, err)
	}
	if has, err := r.pinset.Has(t.Context(), clusterapi.NewCid(c)); err != nil || !has {
		t.Errorf("%s is not in the pinset: %v, %v", c, r.pinset.all(), err)
	}
	if reply := r.post("cat", []string{added.Hash}); reply.Text != "content" {
		t.Errorf("cat gives %q", reply.Text)
	}
	if reply := r.add("unpinned", "pin", "false"); reply.StatusCode != http.StatusOK ||
		len(r.pinset.all()) != 1 {
		t.Errorf("add without a pin: %d, pinset %v", reply.StatusCode, r.pinset.all())
	}
}

// The response waits until enough peers hold the pin, and reports a failure.
func TestRPCRespondsOnlyWhenThePinIsHeld(t *testing.T) {
	r := newRPCRig(t)
	root := branch(t, "root")
	r.store(root)
	held := errors.New("0 of 2 peers hold it")
	r.pinset.behave(func(s *mapPinset) {
		s.await = func(context.Context) error { return held }
	})
	for name, reply := range map[string]proxytest.Reply{
		"pin add": r.post("pin/add", []string{root.Cid().String()}),
		"add":     r.add("content"),
	} {
		var failure proxytest.KuboError
		reply.Decode(t, &failure)
		if reply.StatusCode != http.StatusInternalServerError || failure.Message != held.Error() {
			t.Errorf("%s: status %d, %s", name, reply.StatusCode, reply.Text)
		}
	}
	if len(r.pinset.all()) != 2 {
		t.Errorf("committed %v", r.pinset.all())
	}
}

// Only an add has stored all blocks of its pin.
func TestOtherCommandsFetchMissingBlocks(t *testing.T) {
	r := newRPCRig(t)
	root := branch(t, "root")
	r.store(root)
	exported := r.post("dag/export", []string{root.Cid().String()})
	fetches := 0
	r.pinset.behave(func(s *mapPinset) { s.fetch = func() { fetches++ } })
	if reply := r.add("content"); reply.StatusCode != http.StatusOK || fetches != 0 {
		t.Errorf("add: %d fetches, %d, %s", fetches, reply.StatusCode, reply.Text)
	}
	for name, send := range map[string]func() proxytest.Reply{
		"pin/add": func() proxytest.Reply { return r.post("pin/add", []string{root.Cid().String()}) },
		"offline": func() proxytest.Reply {
			return r.post("pin/add", []string{root.Cid().String()}, "offline", "true")
		},
		"dag/import": func() proxytest.Reply {
			s := proxytest.StartUpload(t, r.URL+"/api/v0/dag/import")
			s.File("car", exported.Text)
			return s.End()
		},
	} {
		fetches = 0
		if reply := send(); reply.StatusCode != http.StatusOK || fetches != 1 {
			t.Errorf("%s: %d fetches, %d, %s", name, fetches, reply.StatusCode, reply.Text)
		}
	}
}

func TestRPCReportsAPinThatFails(t *testing.T) {
	r := newRPCRig(t)
	root := branch(t, "root")
	r.store(root)
	r.pinset.behave(func(s *mapPinset) { s.early = errors.New("the cluster has no leader") })
	reply := r.post("pin/add", []string{root.Cid().String()})
	var failure proxytest.KuboError
	reply.Decode(t, &failure)
	if reply.StatusCode != http.StatusInternalServerError || !strings.Contains(failure.Message,
		"no leader") {
		t.Errorf("pin add: %d, %+v", reply.StatusCode, failure)
	}
	// The first line of the response may be sent before the file is pinned.
	reply = r.add("content")
	if said := reply.Text + reply.Trailer.Get("X-Stream-Error"); !strings.Contains(said, "no leader") {
		t.Errorf("add: %d, %s", reply.StatusCode, said)
	}
}

// Garbage collection keeps the node's own pins. A pin held by another peer protects nothing here.
func TestRPCCollectsByTheNodesOwnPins(t *testing.T) {
	r := newRPCRig(t)
	leaf, remoteProvide, loose := branch(t, "leaf"), branch(t, "elsewhere"), branch(t, "loose")
	root := branch(t, "root", leaf)
	r.store(leaf, root, remoteProvide, loose)
	if err := r.node.Pinning.PinWithMode(t.Context(), root.Cid(), pin.Recursive, ""); err != nil {
		t.Fatal(err)
	}
	if _, err := r.pinset.PinAndCommit(t.Context(), remoteProvide.Cid(), clusterapi.PinModeRecursive, "",
		true); err != nil {
		t.Fatal(err)
	}
	reply := r.post("repo/gc", nil)
	if reply.StatusCode != http.StatusOK || reply.Trailer.Get("X-Stream-Error") != "" {
		t.Fatalf("repo gc: %d, %s", reply.StatusCode, reply.Text)
	}
	for _, c := range []struct {
		name string
		node *merkledag.ProtoNode
		kept bool
	}{
		{"local root", root, true}, {"local leaf", leaf, true},
		{"pinned elsewhere", remoteProvide, false}, {"pinned nowhere", loose, false},
	} {
		if got := r.has(c.node); got != c.kept {
			t.Errorf("%s: kept %t, want %t", c.name, got, c.kept)
		}
	}
}
