package rpc

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"

	"github.com/ipfs/boxo/blockservice"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	ipfsblocks "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// Options configure the RPC API.
type Options struct {
	Node     *core.IpfsNode // this peer's
	Repo     string         // repository directory of Node
	Pinset   Pinset         // of the cluster
	Keys     Keys           // of the cluster
	Peers    link.Members   // all members
	Collect  Collector      // of Node
	Settings Settings       // of Node; most are shared by all peers
	Files    Files          // of the cluster
	Size     Sizer          // of Node's repository
	Prefetch http.Handler   // fetches the blocks of uploads that other members announce
	Writes   Writes         // may be nil
	Dials    reach.Rule     // addresses that clients may make Node connect to
	Listener net.Listener   // for clients
	Logger   *slog.Logger
	Logs     Logs // for log/tail; nil: kubo's own
	// Agreement names the member that serves id and pubsub for clients behind a balancer.
	Agreement member.Agreement
	// Balanced says that all clients on other machines come through a balancer.
	Balanced bool
	// Stopping is cancelled when the peer begins to stop.
	Stopping context.Context
	// Copies returns the usual number of holders of a pin; all peers if it is not positive.
	Copies func(context.Context) (int, error)
	// Stores lists the members that hold content, which are all but the edges.
	Stores func(context.Context) ([]peer.ID, error)
	// Unpinned marks the context of commands that store blocks without a pin. May be nil.
	Unpinned func(context.Context) context.Context
	// ForReads marks the context of commands that only read content. May be nil.
	ForReads func(context.Context) context.Context
}

// API is kubo's RPC API under /api/v0/, for the whole cluster. A request that names a peer is
// served by that peer alone. The API does no authorization: package access does so on the peer that
// the client connects to.
type API struct {
	Clients http.Handler // for authorized clients
}

// New makes the RPC API of a peer, and serves it to the other members.
func New(o Options) (*API, error) {
	kubo, err := newKubo(o)
	if err != nil {
		return nil, err
	}
	blocks := newClusterBlocks(removingStore{o.Node.Blockstore, o.Collect.NoteRemoval}, o.Peers)
	links := newClusterLinks(blocks, ipfs.ColdReads(o.Node))
	nodes := newNodes(o, blocks, links)
	var own, cluster, outline, writing, members, listing http.Handler
	for _, on := range []struct {
		node    *core.IpfsNode
		handler *http.Handler
	}{{nodes.own, &own}, {nodes.cluster, &cluster}, {nodes.outline, &outline},
		{nodes.writing, &writing}, {nodes.members, &members}, {nodes.listing, &listing}} {
		commands, err := kubo.commands(on.node)
		if err != nil {
			return nil, fmt.Errorf("serve RPC API: %w", err)
		}
		*on.handler = withContextIf(ipfsblocks.CacheOnly, removesBlocks, commands)
	}
	if own, err = withReadAhead(kubo, nodes.own, withKeys(kubo, nodes, o.Keys, own)); err != nil {
		return nil, fmt.Errorf("serve RPC API: %w", err)
	}
	files := &filesAPI{files: o.Files, kubo: kubo, node: nodes.own, all: nodes.cluster}
	settings := settingsAPI{kubo: kubo, node: nodes.own, own: own, settings: o.Settings,
		sync: newSync(o)}
	common := func(next http.Handler) http.Handler {
		next = withContextIf(o.Unpinned, storesUnpinned,
			requirePinset(o.Pinset, withOutput(files.intercept(next))))
		return withContextIf(o.ForReads, onlyReads, settings.intercept(proxy.WithConsistency(
			withAllOwners(withAcks(withWrite(o.Writes, withColdRules(next)))))))
	}
	alone := commandMux{
		"repo/gc":   collectLocal(o.Collect, own),
		"repo/stat": statLocal(kubo, o, nodes.own),
		"shutdown":  refuseShutdown(kubo),
		"log/tail":  withLogs(o.Logs, own),
		"pin/ls":    pinLister(listing),
		"":          common(own),
	}
	alone["stats/repo"] = alone["repo/stat"]
	for _, command := range nodeLists() {
		alone[command] = hideMembers(o.Node, alone[""])
	}
	whole := maps.Clone(alone)
	whole["provide/once"] = common(provideAnywhere(kubo, nodes, o.Peers))
	whole["routing/provide"] = whole["provide/once"]
	whole["repo/gc"] = collectAll(o.Peers, own)
	whole["repo/stat"] = statCluster(kubo, o, blocks)
	whole["stats/repo"] = whole["repo/stat"]
	whole[""] = common(byBlocks(own, withLinkCache(choose(needsOnlyLinks, outline, cluster)), writing))
	whole["pin/remote/add"] = pinRemotely(o, links, whole[""])
	addressed := member.NewRouter(o.Peers, withoutSearch(blocks, alone), withoutSearch(blocks, whole),
		o.Logger)
	serveMembers(o, addressed, commandMux{"repo/stat": alone["repo/stat"], "": withLinkCache(members),
		"block/get": blocksForMembers(o, members)})
	routed := routeNetwork(o, addressed, routeReplace(o.Peers, routeFiles(o.Files, addressed)))
	return &API{Clients: withRelay(checkInput(o, routed))}, nil
}

// withColdRules marks the requests that do not fill the cache with cold blocks, or ignore it.
func withColdRules(next http.Handler) http.Handler {
	return withContextIf(ipfsblocks.ForBulkReader, readsInBulk,
		withContextIf(ipfsblocks.FromPlace, verifiesBlocks, next))
}

// checkInput refuses a client's request with bad options, IDs or addresses before it is routed.
func checkInput(o Options, next http.Handler) http.Handler {
	options := optionsOfCommands()
	return movePeer(options, checkOptions(options,
		checkIDs(checkDials(o.Dials, o.Node.DNSResolver, next))))
}

// nodes are copies of the embedded node. Kubo's commands run on them, and see the blocks and pins
// of their copy.
type nodes struct {
	own     *core.IpfsNode // this peer's blocks, the cluster's pins
	cluster *core.IpfsNode // the blocks of all peers, the cluster's pins
	outline *core.IpfsNode // like cluster, with placeholders
	writing *core.IpfsNode // like own; reads the blocks of all peers
	members *core.IpfsNode // like own, for other members; follows pins through the blocks of all peers
	listing *core.IpfsNode // like members, but it never fetches a block
}

func newNodes(o Options, blocks *clusterBlocks, links clusterLinks) nodes {
	pins := newClusterPinner(o.Pinset, coldDAG{o.Node.DAG, links.cold})
	reading := newClusterPinner(o.Pinset, links)
	pins.files = o.Files
	reading.files = o.Files
	own := ipfs.CopyNode(o.Node)
	own.Pinning = pins
	own.DAG = boundSessions{o.Node.DAG}
	own.UnixFSPathResolver = limitedResolver{o.Node.UnixFSPathResolver}
	own.IPLDPathResolver = limitedResolver{o.Node.IPLDPathResolver}
	own.Blockstore = removingStore{o.Node.Blockstore, o.Collect.NoteRemoval}
	if o.Node.Filestore != nil {
		own.Blockstore = nocopyStore{own.Blockstore, filepath.Dir(o.Repo)}
	}
	cluster := ipfs.CopyNode(own)
	cluster.Blockstore = blocks
	cluster.Blocks = ipfs.DenylistsOf(own).Blocks(blockservice.New(blocks, cluster.Exchange))
	cluster.Pinning = splitPinner{reading, pins}
	writing := ipfs.CopyNode(own)
	writing.Blockstore = inputBlocks{own.Blockstore, blocks}
	members := ipfs.CopyNode(own)
	members.Pinning = reading
	listing := ipfs.CopyNode(members)
	listing.DAG = links
	return nodes{own, cluster, withPlaceholders(cluster), writing, members, listing}
}

// commandMux maps commands to handlers. The handler of "" serves all others.
type commandMux map[string]http.Handler

func (m commandMux) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h, ok := m[commandOf(r)]
	if !ok {
		h = m[""]
	}
	h.ServeHTTP(w, r)
}

// byBlocks routes each command to the node with its blocks.
func byBlocks(own, cluster, writing http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case seesCluster(r):
			cluster.ServeHTTP(w, r)
		case traitsOf(commandOf(r)).blocks == inputsOfAll:
			writing.ServeHTTP(w, r)
		default:
			own.ServeHTTP(w, r)
		}
	})
}

// choose passes some requests to one handler, and the others to another.
func choose(some func(*http.Request) bool, chosen, others http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if some(r) {
			chosen.ServeHTTP(w, r)
		} else {
			others.ServeHTTP(w, r)
		}
	})
}

// withContextIf changes the context of some requests, unless with is nil.
func withContextIf(with func(context.Context) context.Context, some func(*http.Request) bool,
	next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if with != nil && some(r) {
			r = r.WithContext(with(r.Context()))
		}
		next.ServeHTTP(w, r)
	})
}

func refuseShutdown(k kubo) http.Handler {
	return withAcks(k.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		err := cmds.Errorf(cmds.ErrForbidden,
			"a peer is not stopped through its API; stop its service instead")
		_ = NoteFailure(r.Context(), fault.With(http.StatusForbidden, err)) // sets the status
		return nil, err
	}))
}
