package rpc

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

// Every command treats ?peer= like the header, unless kubo has an option of that name for it.
func TestPeerParameterEqualsTheHeader(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 2)
	here, there := rigs[0], rigs[1].self
	// No command runs on the other peer. It reports the request that has reached it.
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(member.NamedPeer(r) + " " + r.URL.RequestURI()))
	}))
	defer echo.Close()
	there.SetAddr(there, echo.Listener.Addr().String())
	for _, command := range Commands() {
		if slices.Contains([]string{"bitswap/wantlist", "pubsub/reset", "stats/bw"}, command) {
			got := proxytest.Do(t, http.MethodPost, here.Command(command, nil, "peer", "its-own"), nil,
				member.Header, "peer-2")
			if !strings.HasSuffix(got.Text, "?peer=its-own") {
				t.Errorf("%s loses kubo's option: %s", command, got.Text)
			}
			continue
		}
		for name, status := range map[string]int{"peer-2": 200, "nobody": 400} {
			use := traitsOf(command).files
			if status == 200 && (use == filesChanged || use == filesReplaced) {
				continue // the leader runs it, whichever member is named
			}
			header := proxytest.Do(t, http.MethodPost, here.Command(command, []string{"a"}), nil,
				member.Header, name)
			parameter := here.post(command, []string{"a"}, "peer", name)
			if header.StatusCode != status || parameter.StatusCode != status ||
				header.Text != parameter.Text ||
				!strings.Contains(header.Text, there.ID().String()) &&
					!strings.Contains(header.Text, "no peer of the cluster") {
				t.Errorf("%s on %s: header %d %q, parameter %d %q", command, name, header.StatusCode,
					header.Text, parameter.StatusCode, parameter.Text)
			}
		}
	}
}

func TestPeerParameterSelectsBlocks(t *testing.T) {
	rigs := newRPCRigs(t, 2)
	first, second := branch(t, "on the first"), branch(t, "on the second")
	rigs[0].store(first)
	rigs[1].store(second)
	if list := rigs[0].post("refs/local", nil, "peer", "peer-2").Text; strings.Count(list, "\n") !=
		strings.Count(rigs[0].post("refs/local", nil).Text, "\n")-1 {
		t.Errorf("refs/local of one peer should lack the block of the other: %s", list)
	}
	rigs[0].post("repo/gc", nil, "peer", "peer-2")
	if !rigs[0].has(first) || rigs[1].has(second) {
		t.Error("repo/gc has not run on the second peer alone")
	}
	for _, query := range []string{"peer=", "peer", "peer=%zz", "peer=peer-1",
		"peer=peer-2&peer=peer-1"} {
		got := proxytest.Do(t, http.MethodPost, rigs[0].URL+"/api/v0/id?"+query, nil,
			member.Header, "peer-2")
		if got.StatusCode != http.StatusBadRequest {
			t.Errorf("%s, with another peer in the header: %d, %s", query, got.StatusCode, got.Text)
		}
	}
}
