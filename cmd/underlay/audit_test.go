package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit"
)

// auditException lists routes and commands that store no audit entry, although they need more than
// the scope read. They have the names of testdata/access-matrix.md. GET routes need no
// exception, because they change nothing.
type auditException struct {
	reason string
	names  string // separated by commas
	marked bool   // they share a row with audited routes
}

func auditExceptions() []auditException {
	return []auditException{
		{reason: "they change pins, and the events of pins are in the log", names: `
			POST /pins, POST /pins/{hash}, DELETE /pins/{hash}, DELETE /pins/{hash}/claims/own,
			POST /pins/{hash}/claims/own, POST /pins/{keyType:ipfs|ipns|ipld}/{path:.*},
			DELETE /pins/{keyType:ipfs|ipns|ipld}/{path:.*},
			POST /buckets/{name}/snapshot, POST /ui/pins, POST /ui/pins/selected, POST /ui/pins/undo,
			POST /ui/pins/{cid}, POST /ui/pins/{cid}/address, POST /ui/pins/{cid}/replace,
			POST /ui/pins/{cid}/unpin, pin/add, pin/rm, pin/update`},
		{reason: "they store blocks, which last only with a pin, and its event is in the log", names: `
			POST /add, POST /ui/add, POST /ui/pins/{cid}/mend, add, add with nocopy, block/put,
			dag/import, dag/put, object/new, object/put, object/patch/add-link,
			object/patch/append-data, object/patch/rm-link, object/patch/set-data`},
		{reason: "a link is not stored; the event of its upload names its credential", names: `
			POST /psa/uploads/links`},
		{reason: "it only reads; its body may have the key of a bucket", names: `
			POST /backups/snapshots`},
		{reason: "they retry, check or move copies, and change no claim", names: `
			POST /pins/recover, POST /pins/{hash}/recover, POST /pins/rebalance, POST /ipfs/verify,
			POST /ui/retry, POST /ui/pins/{cid}/recover, repo/verify`},
		{reason: "they remove only unreferenced blocks", names: `
			POST /ipfs/gc, POST /ipfs/erase, block/rm, repo/gc`},
		{reason: "it removes only unreferenced blocks", names: `POST /ui/admin/collect`, marked: true},
		{reason: "they change nothing", names: `
			POST /names/{name}/check,
			config/show, key/sign, pin/remote/ls, pin/remote/service/ls, ping with /ip4/...,
			diag/cmds, diag/profile, diag/sys, log/ls, log/tail, pubsub/sub`},
		{reason: "they change another service or the IPFS network, not the cluster", names: `
			pin/remote/add, pin/remote/rm, bitswap/reprovide, dht/provide, dht/put, provide/clear,
			provide/once, pubsub/pub, routing/provide, routing/reprovide`},
		{reason: "they change running nodes only, and must work without a leader", names: `
			diag/cmds/clear, diag/cmds/set-time, log/level, mount, name/pubsub/cancel, p2p/close,
			p2p/forward, p2p/listen, p2p/stream/close, pubsub/reset, shutdown, swarm/connect,
			swarm/disconnect, swarm/filters/add, swarm/filters/rm, swarm/peering/add,
			swarm/peering/rm`},
	}
}

const howToAudit = `%s needs the scope %s, but its changes are not in the audit log.
Set Audited in its access.Row, and commit the change with the context of the request.
Also set Frequent if clients send it in large numbers, and name the change with authz.Describe.
If it commits nothing, or only pins, add it to auditExceptions with the reason.`

// Every route and command that needs more than the scope read is audited, or has a reason not to
// be. TestAuditNamesTheActor in test/itest checks that the marks have an effect.
func TestChangesAreAudited(t *testing.T) {
	d := openDaemon(t)
	table, err := access.NewTable(d.routes())
	testkit.Must(t, err)
	unused := make(map[string]auditException)
	for _, exception := range auditExceptions() {
		for name := range strings.SplitSeq(exception.names, ",") {
			unused[strings.TrimSpace(name)] = exception
		}
	}
	for _, c := range matrixCalls(d) {
		row, known := table.Row(httptest.NewRequest(c.method, c.path, nil))
		if !known || c.method == http.MethodGet || row.Needs == access.Public ||
			row.Needs == access.Read {
			continue
		}
		name := strings.ReplaceAll(c.name, "`", "")
		exception, excepted := unused[name]
		delete(unused, name)
		switch {
		case !excepted && !row.Audited:
			t.Errorf(howToAudit, name, row.Needs)
		case excepted && row.Audited != exception.marked:
			t.Errorf("%s has Audited %t, which contradicts its exception (%s); correct one of them",
				name, row.Audited, exception.reason)
		}
	}
	for name := range unused {
		t.Errorf("%q is no route or command that needs an exception; remove it from auditExceptions",
			name)
	}
}
