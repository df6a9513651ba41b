package access

import "slices"

// commands are commands of kubo with the same Row, separated by spaces.
type commands struct {
	Row
	names string
}

// commandTable lists kubo's commands. Unknown ones need Admin. A name with a question mark is a
// command with a certain option; see variant.
func commandTable() []commands {
	return []commands{
		{Row{Needs: Read, On: "nothing", Local: true}, `
			cid/base32 cid/bases cid/codecs cid/format cid/hashes cid/inspect commands key/verify
			multibase/decode multibase/encode multibase/list multibase/transcode name/inspect`},
		{Row{Needs: Read, On: "content", Does: QueriesNetwork}, `
			block/get block/stat cat dag/export dag/get dag/resolve dag/stat get ls
			object/data object/diff object/get object/links object/stat refs`},
		{Row{Needs: Read, On: "content"}, `repo/stat stats/repo`},
		{Row{Needs: Read, On: "content", Shared: true}, `refs/local repo/ls`},
		{Row{Needs: Read, On: "content", Does: ReadsFiles, Shared: true},
			`filestore/dups filestore/ls filestore/verify`},
		{Row{Needs: Read, On: "pins"}, `pin/ls pin/verify`},
		{Row{Needs: Read, On: "files"}, `files/ls files/read files/stat`},
		{Row{Needs: Read, On: "keys"}, `key/list key/ls`},
		{Row{Needs: Read, On: "names", Does: QueriesNetwork}, `name/get name/resolve resolve`},
		{Row{Needs: Read, On: "the IPFS network", Does: QueriesNetwork}, `
			dht/findpeer dht/findprovs dht/get dht/query id ping routing/findpeer routing/findprovs
			routing/get version/check`},
		{Row{Needs: Read, On: "settings"}, `bootstrap bootstrap/list`},
		{Row{Needs: Read, On: "this peer", Local: true}, `
			diag/healthy name/pubsub/state p2p/ls p2p/stream/ls provide/stat
			pubsub/peers repo/version stats/bw stats/dht stats/provide
			stats/reprovide swarm/addrs swarm/addrs/autonat swarm/addrs/listen swarm/addrs/local
			swarm/filters swarm/peering/ls swarm/peers swarm/resources version version/deps`},
		{Row{Needs: Read, On: "this peer", Shared: true, Local: true}, `
			bitswap/ledger bitswap/stat bitswap/wantlist name/pubsub/subs pubsub/ls stats/bitswap`},
		{Row{Needs: Pin, On: "pins", Does: QueriesNetwork}, `pin/add pin/rm pin/update`},
		{Row{Needs: Pin, On: "the IPFS network", Does: QueriesNetwork},
			`provide/once routing/provide dht/provide`},
		{Row{Needs: Add, On: "content"}, `
			add block/put dag/import dag/put object/new object/put
			object/patch/add-link object/patch/append-data object/patch/rm-link object/patch/set-data`},
		{Row{Needs: Add | Pin, On: "files", Audited: true, Frequent: true}, `
			add?to-files files/chcid files/chmod files/cp files/flush files/mkdir files/mv files/rm files/touch files/write`},
		{Row{Needs: Add | Pin, On: "files", Audited: true}, `files/chroot`},
		{Row{Needs: Add | Pin, On: "names", Does: QueriesNetwork, Audited: true}, `name/publish name/put`},
		{Row{Needs: Add | Pin, On: "one's own keys",
			Audited: true}, `key/gen key/import key/rename key/rm`},
		{Row{Needs: Admin, On: "content", Does: ReadsFiles}, `add?nocopy`},
		{Row{Needs: Admin, On: "content"}, `block/rm repo/gc repo/verify`},
		{Row{Needs: Admin, On: "keys"}, `key/sign`},
		{Row{Needs: Admin, On: "settings", Does: WritesSettings, Audited: true}, `
			bootstrap/add bootstrap/rm bootstrap/rm/all config config/profile/apply config/replace
			pin/remote/service/add pin/remote/service/rm`},
		{Row{Needs: Admin, On: "settings"}, `config/show`},
		{Row{Needs: Admin, On: "other pinning services", Does: CallsHosts},
			`pin/remote/add pin/remote/ls pin/remote/rm pin/remote/service/ls`},
		{Row{Needs: Admin, On: "this peer", Does: Dials, Local: true},
			`p2p/forward p2p/listen ping?address swarm/connect swarm/peering/add`},
		{Row{Needs: Admin, On: "the IPFS network", Does: QueriesNetwork}, `
			bitswap/reprovide dht/put provide/clear pubsub/pub pubsub/sub routing/reprovide`},
		{Row{Needs: Admin, On: "the IPFS network", Does: QueriesNetwork, Audited: true}, `routing/put`},
		{Row{Needs: Admin, On: "this peer", Local: true}, `
			diag/cmds diag/cmds/clear diag/cmds/set-time diag/profile diag/sys log/level log/ls log/tail
			mount name/pubsub/cancel p2p/close p2p/stream/close pubsub/reset shutdown swarm/disconnect
			swarm/filters/add swarm/filters/rm swarm/peering/rm`},
	}
}

// routeTable has the rows of the core's other routes. Unknown ones need Admin.
func routeTable() []Route { return append(clusterRows(), contentRows()...) }

func clusterRows() []Route {
	return slices.Concat(
		Row{Needs: Public, On: "this peer", Local: true}.For(
			"GET /health",
			"GET /healthz",
			"GET /readyz",
		),
		Row{Needs: Read, On: "the cluster", Local: true}.For(
			"GET /id",
			"GET /version",
			"GET /peers",
			"GET /health/graph",
			"GET /health/alerts",
			"GET /health/bandwidth",
			"GET /health/consensus",
			"GET /debug/metrics/prometheus",
			"GET /metrics",
			"GET /metrics/history",
			"GET /monitor/metrics",
			"GET /monitor/metrics/{id}",
		),
		Row{Needs: Read, On: "the cluster", Shared: true, Local: true}.For("GET /overview"),
		Row{Needs: Read, On: "nothing", Does: QueriesNetwork, Local: true}.For(
			"GET /webui",
			"GET /webui/{rest...}",
		),
		Row{Needs: Read, On: "the cluster", Shared: true}.For("GET /replication"),
		Row{Needs: Read, On: "the denylist", Shared: true}.For("GET /deny"),
		Row{Needs: Admin, On: "the denylist", Shared: true}.For("GET /deny/rule"),
		Row{Needs: Admin, On: "the denylist", Audited: true}.For(
			"POST /deny",
			"DELETE /deny",
		),
		Row{Needs: Read, On: "the IPFS network", Does: QueriesNetwork}.For("GET /check"),
		Row{Needs: Admin, On: "the cluster", Audited: true}.For(
			"POST /restore",
			"POST /restore/plan",
			"POST /restore/part",
			"POST /restore/missing",
			"POST /secret",
			"POST /replication",
			"POST /upgrade/finish",
		),
		Row{Needs: Admin, On: "the traffic of visitors"}.For("GET /traffic"),
		Row{Needs: Admin, On: "the audit log"}.For("GET /audit"),
		Row{Needs: Admin, On: "members", Audited: true}.For(
			"POST /peers",
			"DELETE /peers/{peer}",
			"POST /peers/{peer}/drain",
			"DELETE /peers/{peer}/drain",
			"POST /leader/{peer}",
			"DELETE /leader",
		),
		Row{Needs: Admin, On: "this peer", Local: true}.For(
			"GET /debug/pprof/{name}",
			"GET /debug/diag",
		),
	)
}

func contentRows() []Route {
	return slices.Concat(
		Row{Needs: Read, On: "pins"}.For(
			"GET /allocations",
			"GET /allocations/{hash}",
			"GET /pins",
			"GET /pins/{hash}",
			"GET /pins/{hash}/announcements",
			"GET /pins/{hash}/claims",
			"GET /events",
		),
		Row{Needs: Pin, On: "pins", Does: QueriesNetwork}.For(
			"POST /pins",
			"POST /pins/{rest...}",
			"DELETE /pins/{rest...}",
		),
		Row{Needs: Pin, On: "pins", Does: QueriesNetwork, Shared: true}.For(
			"POST /pins/recover",
			"POST /pins/{hash}/recover",
		),
		Row{Needs: Add, On: "content"}.For("POST /add"),
		Row{Needs: Admin, On: "pins"}.For(
			"POST /pins/rebalance",
			"GET /backup",
		),
		Row{Needs: Admin, On: "content"}.For(
			"POST /ipfs/gc",
			"POST /ipfs/erase",
			"POST /ipfs/verify",
			"GET /cold",
		),
		Row{Needs: Admin, On: "content", Audited: true}.For("DELETE /cold/{store}"),
	)
}
