package rest

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
)

// failingBackups writes a part of a backup, and then fails.
type failingBackups struct {
	Backups
	part string
	err  error
}

func (b failingBackups) Backup(context.Context) (func(io.Writer) error, error) {
	return func(w io.Writer) error {
		_, _ = io.Copy(w, strings.NewReader(b.part)) // writes nothing for an empty part
		return b.err
	}, nil
}

// If the store fails midway, a direct client gets the trailer. Behind a proxy the response is
// aborted, or has an error status if it had not begun.
func TestRESTStreamsBehindAProxy(t *testing.T) {
	f := newFake()
	f.fail, f.failAt = errors.New("store closed"), 1
	f.pins[cid1] = clusterapi.PinCid(mustCid(cid1))
	for _, c := range []struct{ route, backup string }{
		{route: "GET /allocations"}, {route: "GET /pins"}, {route: "GET /pins?local=true"},
		{route: "POST /pins/recover"}, {route: "POST /pins/recover?local=true"},
		{route: "POST /pins/rebalance"}, {route: "POST /ipfs/verify"},
		{"GET /backup", "a line\n"}, {"GET /backup", ""},
	} {
		inner := serve(t, f, func(o *Options) {
			o.Peers = proxytest.NewNetwork().Join(t, "one")
			o.Backups = failingBackups{part: c.backup, err: f.fail}
			o.Verify = func(_ context.Context, _, _ bool, report func(api.BlockCheck)) error {
				report(api.BlockCheck{})
				return f.fail
			}
		}).Config
		s := httptest.NewUnstartedServer(
			proxy.ExposeLateErrors(slog.New(slog.DiscardHandler), inner.Handler))
		s.Config.BaseContext = inner.BaseContext
		s.Start()
		defer s.Close()
		method, path, _ := strings.Cut(c.route, " ")
		direct := proxytest.Do(t, method, s.URL+path, nil)
		if got := direct.Trailer.Get(fault.StreamError); got != f.fail.Error() {
			t.Errorf("%v, direct: status %d, trailer %q", c, direct.StatusCode, got)
		}
		req, _ := http.NewRequest(method, s.URL+path, nil) // as above
		req.Header = http.Header{"X-Forwarded-For": {"192.0.2.1"}, "Accept-Encoding": {"identity"}}
		resp, err := s.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if begun := direct.Text != ""; begun != errors.Is(err, io.ErrUnexpectedEOF) ||
			!begun && resp.StatusCode != http.StatusInternalServerError {
			t.Errorf("%v, behind a proxy: status %d, body %q, %v", c, resp.StatusCode, body, err)
		}
	}
}
