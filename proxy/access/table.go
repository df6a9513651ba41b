package access

// Row describes a route or command.
type Row struct {
	Needs Scopes
	On    string // the subject
	Does  string // side effects on the network or machine; empty: none

	// Shared rows return or change the data of all accounts, so tenants cannot use them. Other rows
	// return no account data, return only content that the caller names, or check consensus.Owner.May.
	Shared bool

	adds bool // the request adds content, which pins it
}

// Values of Row.Does.
const (
	looks  = "asks the IPFS network"
	dials  = "connects to a given address"
	calls  = "connects to given hosts"
	reads  = "reads files of its machine"
	writes = "writes settings"
)

// rows are commands or routes with the same Row. Commands are separated by spaces. Routes are
// http.ServeMux patterns, one per line.
type rows struct {
	Row
	names string
}

// commandTable lists kubo's commands. Unknown ones need Admin. A name with a question mark is a
// command with a certain option; see variant.
func commandTable() []rows {
	return []rows{
		{Row{Needs: Read, On: "nothing"}, `
			cid/base32 cid/bases cid/codecs cid/format cid/hashes cid/inspect commands key/verify
			multibase/decode multibase/encode multibase/list multibase/transcode name/inspect`},
		{Row{Needs: Read, On: "content", Does: looks}, `
			block/get block/stat cat dag/export dag/get dag/resolve dag/stat get ls
			object/data object/diff object/get object/links object/stat refs`},
		{Row{Needs: Read, On: "content"}, `repo/stat stats/repo`},
		{Row{Needs: Read, On: "content", Shared: true}, `refs/local repo/ls`},
		{Row{Needs: Read, On: "content", Does: reads, Shared: true},
			`filestore/dups filestore/ls filestore/verify`},
		{Row{Needs: Read, On: "pins"}, `pin/ls pin/verify`},
		{Row{Needs: Read, On: "files"}, `files/ls files/read files/stat`},
		{Row{Needs: Read, On: "keys"}, `key/list key/ls`},
		{Row{Needs: Read, On: "names", Does: looks}, `name/get name/resolve resolve`},
		{Row{Needs: Read, On: "the IPFS network", Does: looks}, `
			dht/findpeer dht/findprovs dht/get dht/query id ping routing/findpeer routing/findprovs
			routing/get version/check`},
		{Row{Needs: Read, On: "settings"}, `bootstrap bootstrap/list`},
		{Row{Needs: Read, On: "this peer"}, `
			diag/healthy name/pubsub/state p2p/ls p2p/stream/ls provide/stat
			pubsub/peers repo/version stats/bw stats/dht stats/provide
			stats/reprovide swarm/addrs swarm/addrs/autonat swarm/addrs/listen swarm/addrs/local
			swarm/filters swarm/peering/ls swarm/peers swarm/resources version version/deps`},
		{Row{Needs: Read, On: "this peer", Shared: true}, `
			bitswap/ledger bitswap/stat bitswap/wantlist name/pubsub/subs pubsub/ls stats/bitswap`},
		{Row{Needs: Pin, On: "pins", Does: looks}, `pin/add pin/rm pin/update`},
		{Row{Needs: Pin, On: "the IPFS network", Does: looks},
			`provide/once routing/provide dht/provide`},
		{Row{Needs: Add, On: "content"}, `
			add block/put dag/import dag/put object/new object/put
			object/patch/add-link object/patch/append-data object/patch/rm-link object/patch/set-data`},
		{Row{Needs: Add | Pin, On: "files"}, `
			add?to-files files/chcid files/chmod files/cp files/flush files/mkdir files/mv files/rm files/touch files/write`},
		{Row{Needs: Add | Pin, On: "names", Does: looks}, `name/publish name/put`},
		{Row{Needs: Add | Pin, On: "one's own keys"}, `key/gen key/import key/rename key/rm`},
		{Row{Needs: Admin, On: "content", Does: reads}, `add?nocopy`},
		{Row{Needs: Admin, On: "content"}, `block/rm repo/gc repo/verify`},
		{Row{Needs: Admin, On: "keys"}, `key/sign`},
		{Row{Needs: Admin, On: "settings", Does: writes}, `
			bootstrap/add bootstrap/rm bootstrap/rm/all config config/profile/apply config/replace
			pin/remote/service/add pin/remote/service/rm`},
		{Row{Needs: Admin, On: "settings"}, `config/show`},
		{Row{Needs: Admin, On: "other pinning services", Does: calls},
			`pin/remote/add pin/remote/ls pin/remote/rm pin/remote/service/ls`},
		{Row{Needs: Admin, On: "this peer", Does: dials},
			`p2p/forward p2p/listen ping?address swarm/connect swarm/peering/add`},
		{Row{Needs: Admin, On: "the IPFS network", Does: looks}, `
			bitswap/reprovide dht/put provide/clear pubsub/pub pubsub/sub routing/put routing/reprovide`},
		{Row{Needs: Admin, On: "this peer"}, `
			diag/cmds diag/cmds/clear diag/cmds/set-time diag/profile diag/sys log/level log/ls log/tail
			mount name/pubsub/cancel p2p/close p2p/stream/close pubsub/reset shutdown swarm/disconnect
			swarm/filters/add swarm/filters/rm swarm/peering/rm`},
	}
}

// routeTable lists all other routes. Unknown ones need Admin.
func routeTable() []rows {
	return []rows{
		{Row{Needs: open, On: "this peer"}, `
			GET /health
			GET /healthz
			GET /readyz
			GET /ui/static/{name}`},
		{Row{Needs: open, On: "the credential itself"}, `
			GET /ui/sign-in
			POST /ui/sign-in
			GET /ui/sign-in/provider
			GET /ui/sign-in/return`},
		{Row{Needs: Read, On: "the cluster"}, `
			GET /id
			GET /version
			GET /peers
			GET /health/graph
			GET /health/alerts
			GET /health/bandwidth
			GET /health/consensus
			GET /debug/metrics/prometheus
			GET /metrics
			GET /metrics/history
			GET /monitor/metrics
			GET /monitor/metrics/{id}`},
		{Row{Needs: Read, On: "the cluster", Shared: true}, `
			GET /overview
			GET /ui
			GET /ui/{rest...}`},
		{Row{Needs: Read, On: "nothing", Does: looks}, `
			GET /webui
			GET /webui/{rest...}`},
		{Row{Needs: Read, On: "pins"}, `
			GET /allocations
			GET /allocations/{hash}
			GET /pins
			GET /pins/{hash}
			GET /pins/{hash}/announcements
			GET /pins/{hash}/claims
			GET /events
			GET /psa/pins
			GET /psa/pins/{id}`},
		{Row{Needs: Pin, On: "pins", Does: looks}, `
			POST /psa/pins
			POST /psa/pins/{id}
			DELETE /psa/pins/{id}
			POST /pins
			POST /pins/{rest...}
			DELETE /pins/{rest...}`},
		{Row{Needs: Pin, On: "pins", Does: looks, Shared: true}, `
			POST /pins/recover
			POST /pins/{hash}/recover
			POST /ui/retry
			POST /ui/pins
			POST /ui/pins/{rest...}`},
		{Row{Needs: Add, On: "content"}, `
			POST /add`},
		{Row{Needs: Add, On: "content", Shared: true}, `POST /ui/add`},
		{Row{Needs: Add | Pin, On: "files", Shared: true}, `POST /ui/files/{rest...}`},
		{Row{Needs: Add | Pin, On: "pins", Shared: true}, `
			POST /ui/pins/{cid}/mend
			POST /ui/pins/{cid}/name
			POST /ui/pins/{cid}/replace`},
		{Row{Needs: Add | Pin, On: "names", Shared: true}, `
			POST /ui/names
			POST /ui/names/{rest...}`},
		{Row{Needs: Read, On: "names"}, `
			GET /names
			GET /names/{name}
			GET /names/{name}/history
			GET /history/names`},
		{Row{Needs: Read, On: "names", Does: calls}, `GET /names/{name}/domains`},
		{Row{Needs: Add | Pin, On: "names", Does: looks}, `
			POST /names/{name}
			DELETE /names/{name}`},
		{Row{Needs: Read, On: "one's own buckets"}, `
			GET /buckets
			GET /buckets/{name}
			GET /ui/buckets
			GET /ui/buckets/{bucket}`},
		{Row{Needs: Add | Pin, On: "one's own buckets"}, `
			POST /buckets/{name}/snapshot
			POST /ui/buckets
			POST /ui/buckets/{rest...}`},
		{Row{Needs: Admin, On: "buckets"}, `POST /buckets/{name}/give`},
		{Row{Needs: Read, On: "the denylist", Shared: true}, `GET /deny`},
		{Row{Needs: Admin, On: "the denylist"}, `
			POST /deny
			DELETE /deny`},
		{Row{Needs: Admin, On: "pins"}, `
			POST /pins/rebalance
			GET /backup`},
		{Row{Needs: Read, On: "the IPFS network", Does: looks}, `GET /check`},
		{Row{Needs: Admin, On: "the cluster", Does: calls + ", reads and writes files of its machine"},
			`POST /moves`},
		{Row{Needs: Admin, On: "the cluster"}, `
			GET /moves
			GET /moves/{id}
			GET /moves/{id}/problems
			DELETE /moves/{id}`},
		{Row{Needs: Admin, On: "content"}, `
			POST /ipfs/gc
			POST /ipfs/verify`},
		{Row{Needs: Admin, On: "the cluster"}, `
			POST /restore
			POST /secret
			GET /ui/admin
			GET /ui/admin/{rest...}
			POST /ui/admin/{rest...}`},
		{Row{Needs: Admin, On: "the audit log"}, `GET /audit`},
		{Row{Needs: Admin, On: "members"}, `
			POST /peers
			DELETE /peers/{peer}`},
		{Row{Needs: Admin, On: "this peer"}, `
			GET /debug/pprof/{name}
			GET /debug/diag`},
		{Row{Needs: Read, On: "the credential itself"}, `
			GET /access/self
			GET /ui/account
			POST /ui/account
			POST /ui/account/sign-out
			POST /token`},
		{Row{Needs: Admin, On: "credentials"}, `
			GET /access/{rest...}
			POST /access/{rest...}
			PUT /access/{rest...}
			DELETE /access/{rest...}`},
	}
}
