package member

import (
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/underlay/underlay/test/proxytest"
)

// newAddressedPair serves the API of one member, here. The other member runs handler.
func newAddressedPair(t *testing.T,
	handler http.HandlerFunc) (here *proxytest.Server, self, other proxytest.Member) {
	t.Helper()
	n := proxytest.NewNetwork()
	self, other = n.Join(t, "here"), n.Join(t, "there")
	logger := slog.New(slog.DiscardHandler)
	l := proxytest.Listen(t)
	proxytest.Serve(t, l, NewRouter(other, handler, http.NotFoundHandler(), logger), time.Second)
	n.SetAddr(other, l.Addr().String())
	local := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "alone") })
	cluster := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "cluster")
	})
	return proxytest.Serve(t, proxytest.Listen(t), NewRouter(self, local, cluster, logger),
		time.Second), self, other
}

// unreached fails the test if it gets a request.
func unreached(t *testing.T) http.HandlerFunc {
	return func(http.ResponseWriter, *http.Request) { t.Error("the other peer got a request") }
}
