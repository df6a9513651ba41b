package rest

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

// Every route either treats ?peer= like the header, or refuses it.
func TestPeerParameterIsNeverIgnored(t *testing.T) {
	network := proxytest.NewNetwork()
	here, there := network.Join(t, "here"), network.Join(t, "there")
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(member.NamedPeer(r) + " " + r.URL.RequestURI()))
	}))
	defer echo.Close()
	network.SetAddr(there, echo.Listener.Addr().String())
	s := serve(t, newFake(), func(o *Options) { o.Peers = here })
	variable := regexp.MustCompile(`{.*?}`)
	for _, route := range Routes() {
		method, path, _ := strings.Cut(route.Pattern, " ")
		target := s.URL + variable.ReplaceAllString(path, "ipfs")
		got := ask(t, method, target+"?peer=there", "")
		if path != "/ipfs/verify" && path != "/health/consensus" {
			if got.StatusCode != http.StatusBadRequest || !strings.Contains(got.body, "cannot select") {
				t.Errorf("%s: %d, %s", route.Pattern, got.StatusCode, got.body)
			}
			continue
		}
		want := there.ID().String() + " " + path
		if header := ask(t, method, target, "", member.Header, "there"); header.body != want ||
			got.body != want {
			t.Errorf("%s: header %q, parameter %q, want %q", route.Pattern, header.body, got.body, want)
		}
		if got := ask(t, method, target+"?peer=nobody", ""); got.StatusCode != http.StatusBadRequest {
			t.Errorf("%s of an unknown peer: %d, %s", route.Pattern, got.StatusCode, got.body)
		}
	}
}
