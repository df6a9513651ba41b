package rpcdiff

import "github.com/underlay/underlay/test/apidiff"

// The clusters that show a difference.
func everywhere() []string { return []string{onePeer, threePeers, throughLB} }
func inCluster() []string  { return []string{threePeers, throughLB} }

// differences lists every difference from a plain kubo with its reason. All of them follow from
// being a cluster. The first entry that matches a difference counts.
func differences() []apidiff.Difference {
	const (
		stop    = "the service manager stops a peer; the API cannot"
		own     = "each peer has its own network, settings and store"
		refused = "the API does not change settings that belong to one peer, or with which no node " +
			"would start"
		swap  = "members exchange blocks over an additional protocol"
		whole = "a pin is acknowledged when the cluster has its whole DAG; kubo checks only the root here"
		self  = "the key self belongs to the cluster and is not the identity of a peer"
		known = "a peer is connected to the other members and asks them; the plain kubo is alone"
	)
	return []apidiff.Difference{
		{Test: "*", Step: "*", Field: "header X-Underlay-Peer", On: everywhere(), Ours: "^<peer>$",
			Why: "the header names the peer that answered"},
		{Test: "*", Step: "*", Field: "header X-Request-Id", On: everywhere(), Ours: "^[A-Z2-7]{26}$",
			Why: "the header has the ID of the request in the logs of all peers"},
		{Test: "*", Step: "*", Field: "header Access-Control-Expose-Headers", On: everywhere(),
			Ours: "X-Underlay-Peer$", Why: "scripts of web pages may read X-Underlay-Peer", Varies: true},
		{Test: "*", Step: "*", Field: "body*Protocols*", On: everywhere(), Ours: "/underlay/blocks/3",
			Why: swap, Varies: true},
		{Test: "global encoding", Step: "id", Field: "body", On: everywhere(), Ours: "/underlay/blocks/3",
			Why: swap},
		{Test: "repo gc", Step: "repo/gc", Field: "body", On: inCluster(),
			Why: "it also removes blocks that another member has received and not pinned yet; that " +
				"member fetches them again", Varies: true},
		{Test: "pin add progress", Step: "again", Field: "body", On: everywhere(),
			Why: "a DAG that is already pinned is not walked again", Varies: true},
		{Test: "shutdown", Step: "*", Field: "status", On: everywhere(), Ours: "403", Why: stop},
		{Test: "shutdown", Step: "*", Field: "body", On: everywhere(), Ours: "is not stopped through " +
			"its API", Why: stop},
		{Test: "shutdown", Step: "*", Field: "header X-Chunked-Output", On: everywhere(), Why: stop},
		{Test: "shutdown", Step: "*", Field: "framing", On: []string{onePeer, threePeers},
			Ours: "^chunked$", Why: stop, Varies: true},
		{Test: "files chroot", Step: "files/chroot", Field: "*", On: everywhere(), Varies: true,
			Why: "kubo has the command only for a stopped node; a cluster's root is in no repository"},
		{Test: "id stays", Step: "again", Field: "body*", On: inCluster(),
			Why: "the next peer answers, with its own identity"},
		{Test: "id stays", Step: "by ID", Field: "body*", On: inCluster(),
			Why: "a peer knows less about another peer than about itself", Varies: true},
		{Test: "id", Step: "a stranger", Field: "body.Message", On: inCluster(),
			Ours: "routing: not found", Why: known},
		{Test: "routing", Step: "dht/query", Field: "trailer X-Stream-Error", On: []string{threePeers},
			Why: known, Varies: true},
		{Test: "swarm", Step: "ping", Field: "body", On: inCluster(), Ours: "Looking up peer",
			Why: known},
		{Test: "swarm", Step: "ping", Field: "trailer X-Stream-Error", On: []string{threePeers},
			Ours: "routing: not found", Why: known},
		{Test: "swarm", Step: "swarm/addrs", Field: "body.Addrs*", On: everywhere(), Why: own},
		{Test: "swarm", Step: "swarm/peers", Field: "body.Peers", On: inCluster(), Why: own},
		{Test: "swarm", Step: "verbose", Field: "body.Peers", On: inCluster(), Why: own},
		{Test: "swarm", Step: "swarm/peering/ls", Field: "body.Peers", On: inCluster(), Why: own},
		{Test: "p2p", Step: "one", Field: "body.Listeners", On: []string{threePeers}, Why: own},
		{Test: "offline below an absent folder", Step: "*", Field: "body.Message", On: everywhere(),
			Ours: "not found locally", Why: "kubo searches the network for the folders of a path"},
		{Test: "stored records", Step: "cached", Field: "body*", On: everywhere(),
			Why: "kubo keeps its cached version; peers would each keep another one"},
		{Test: "config", Step: "*", Field: "body*Addresses.Gateway", On: everywhere(),
			Ours: "/ip4/127.0.0.1/tcp/", Why: own},
		{Test: "config", Step: "*", Field: "body*Addresses.Swarm", On: everywhere(),
			Why: "each node listens on its own ports"},
		{Test: "config", Step: "*", Field: "body*Datastore.Spec*", On: everywhere(),
			Why: "blocks are in packs, everything else is in Pebble"},
		{Test: "config", Step: "*", Field: "body*Datastore.BlockKeyCacheSize", On: everywhere(),
			Why: "the index of the packs replaces this cache"},
		{Test: "config", Step: "*", Field: "body*Datastore.StorageMax", On: everywhere(),
			Why: "the node may fill its volume"},
		{Test: "config profile", Step: "*", Field: "body*Addresses*", On: everywhere(), Why: own},
		{Test: "config profile", Step: "*", Field: "body*Datastore*", On: everywhere(), Why: own},
		{Test: "config refused", Step: "*", Field: "status", On: everywhere(), Ours: "^403$",
			Why: refused},
		{Test: "config refused", Step: "*", Field: "body*", On: everywhere(), Why: refused},
		{Test: "add nocopy", Step: "a file elsewhere", Field: "*", On: everywhere(),
			Why: "a peer stores a copy of a file outside its directory; kubo refuses the file"},
		{Test: "pin update", Step: "to an absent block", Field: "body.Message", On: everywhere(),
			Ours: "^\"context deadline exceeded\"$", Why: "kubo compares both DAGs and names the missing " +
				"block; a peer reports the timeout"},
		{Test: "dag put above an absent block", Step: "dag/put", Field: "*", On: everywhere(),
			Why: whole},
		{Test: "dag put above an absent block", Step: "pin/rm", Field: "*", On: everywhere(), Why: whole},
		{Test: "key", Step: "*", Field: "body.Keys[0].Id", On: everywhere(), Ours: "varies", Why: self},
		{Test: "key import", Step: "key/ls", Field: "body.Keys[0].Id", On: everywhere(), Ours: "varies",
			Why: self},
		{Test: "key import", Step: "sign with self", Field: "body.Key.Id", On: everywhere(),
			Ours: "varies", Why: self},
		{Test: "key import", Step: "by self", Field: "body.Key.Id", On: everywhere(), Ours: "varies",
			Why: self},
		{Test: "name", Step: "by self", Field: "body.Name", On: everywhere(), Ours: "varies", Why: self},
		{Test: "safety content types", Step: "cut off", Field: "*", On: []string{throughLB},
			Why: "behind a proxy the output of an upload is held back, and its failure is a status"},
		{Test: "global encoding", Step: "unencodable", Field: "*", On: []string{throughLB},
			Why: "behind a proxy, the failure of a short response is a status"},
		{Test: "safety sizes", Step: "beyond a MiB", Field: "*", On: []string{throughLB},
			Why: "nginx has its own limit on the size of a request"},
	}
}
