package rpc

import (
	"net/http"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

func TestRPCResponsesNameTheirPeer(t *testing.T) {
	r := newRPCRig(t)
	for _, command := range []string{"id", "no/such/command", "shutdown", "repo/gc"} {
		reply := r.post(command, nil)
		if got := reply.Header.Get(member.Header); got != r.self.ID().String() {
			t.Errorf("%s is answered by %q", command, got)
		}
	}
	if got := r.post("id", nil).Header.Get(member.ExposeHeader); !strings.HasSuffix(got,
		", "+member.Header) {
		t.Errorf("exposed headers: %q", got)
	}
}

// The peer that a client connects to authorizes its requests, even those that name another peer.
// Members need no authorization among themselves, on a listener that clients cannot reach.
func TestAuthorizationsHoldForTheWholeCluster(t *testing.T) {
	network := proxytest.NewNetwork()
	allow := func(conf *kuboconfig.Config) {
		conf.API.Authorizations = map[string]*kuboconfig.RPCAuthScope{
			"me": {AuthSecret: "bearer:token", AllowedPaths: []string{"/api/v0/cat", "/api/v0/repo"}},
		}
	}
	here := joinRPC(t, network, "here", nil, allow)
	there := joinRPC(t, network, "there", here.pinset, allow)
	file := merkledag.NodeWithData(unixfs.FilePBData([]byte("content"), 7))
	there.store(file)
	cat := here.Command("cat", []string{file.Cid().String()}, "offline", "true")
	for _, c := range []struct {
		name, target string
		header       []string
		want         int
	}{
		{"with token", cat, []string{"Authorization", "Bearer token"}, http.StatusOK},
		{"without token", cat, nil, http.StatusForbidden},
		{"without token, for another peer", cat, []string{member.Header, "there"},
			http.StatusForbidden},
		{"size of the cluster", here.Command("repo/stat", nil), []string{"Authorization", "Bearer token"},
			http.StatusOK},
		{"garbage collection", here.Command("repo/gc", nil), []string{"Authorization", "Bearer token"},
			http.StatusOK},
		{"garbage collection without token", here.Command("repo/gc", nil), nil, http.StatusForbidden},
		{"path for members", here.URL + nodePath + "/api/v0/id", nil, http.StatusUnauthorized},
	} {
		if reply := proxytest.Do(t, http.MethodPost, c.target, nil,
			c.header...); reply.StatusCode != c.want {
			t.Errorf("%s: %d, %s", c.name, reply.StatusCode, reply.Text)
		}
	}
	if there.has(file) {
		t.Error("the other peer has not collected garbage")
	}
}
