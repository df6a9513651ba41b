package rpc

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

// Each command that the access table assigns to a peer or to the network has a rule. The manual's
// row for that rule names the command or its family.
func TestCommandsAboutANodeHaveRules(t *testing.T) {
	table, err := access.NewTable(nil)
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile("../../docs/reference/rest.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[nodeRule]string{thisPeer: "the receiving peer", everyMember: "every member",
		agreedMember: "the agreed member", agreedOnly: "the agreed member",
		agreedForNames: "the agreed member, with `Ipns.UsePubsub`"}
	onCluster := []string{"provide/once", "routing/provide", "swarm/filters/add", "swarm/filters/rm"}
	for _, command := range Commands() {
		rule := ruleOf(command)
		if rule == noRule {
			row, _ := table.Row(httptest.NewRequest(http.MethodPost, access.CommandPath+command, nil))
			aboutNode := row.On == "this peer" || row.On == "the IPFS network"
			if aboutNode && !slices.Contains(onCluster, command) {
				t.Errorf("%s acts on %s, but has no rule", command, row.On)
			}
			continue
		}
		_, row, _ := strings.Cut(string(manual), "\n| "+rows[rule]+" |")
		row, _, _ = strings.Cut(row, "\n")
		if !slices.ContainsFunc(strings.Split(row, "`"), func(name string) bool {
			return strings.HasPrefix(command+"/", strings.ReplaceAll(name, " ", "/")+"/")
		}) {
			t.Errorf("the manual does not list %s under %q", command, rows[rule])
		}
	}
}

// A member that hangs or refuses does not fail a connect, and is named.
func TestConnectWithoutAMember(t *testing.T) {
	t.Parallel()
	var status atomic.Int32
	r, other := newPeerBeside(t, func(w http.ResponseWriter, r *http.Request) {
		if status.Load() == 0 {
			<-r.Context().Done()
			return
		}
		w.WriteHeader(int(status.Load()))
	})
	outside, _ := newNode(t)
	connect := r.Command("swarm/connect",
		[]string{fmt.Sprint(outside.PeerHost.Addrs()[0], "/p2p/", outside.Identity)})
	reply := proxytest.Do(t, http.MethodPost, connect, nil, "Via", "lb",
		"Origin", "https://other.example")
	if reply.StatusCode != http.StatusForbidden || len(r.node.PeerHost.Network().Peers()) > 0 {
		t.Errorf("a request of another website: %d, %s", reply.StatusCode, reply.Text)
	}
	for _, s := range []int32{0, http.StatusForbidden, http.StatusNotFound} {
		status.Store(s)
		reply := proxytest.Do(t, http.MethodPost, connect, nil, "Via", "lb")
		missing := reply.Header.Get(member.UnreachableHeader)
		if !strings.Contains(reply.Text, "success") || missing != other.ID().String() {
			t.Errorf("a member with the status %d: %s, missing %q", s, reply.Text, missing)
		}
	}
}
