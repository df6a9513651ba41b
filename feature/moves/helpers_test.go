package moves

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/pinservice"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// rig is a real peer that is alone, with its moves and the features whose resources they handle.
type rig struct {
	*Moves
	peer     *peer.Peer
	accounts *accounts.Guard
	pinning  *pinservice.Service
	sites    *sites.Sites
	s3       *s3.Service
}

// newRig returns a rig that runs its moves.
func newRig(t *testing.T) *rig {
	r := newIdleRig(t)
	r.serve(t)
	return r
}

// newIdleRig returns a rig whose moves wait for serve.
func newIdleRig(t *testing.T) *rig { return newIdleRigOn(t, peertest.Start(t, withSecret)) }

func newIdleRigOn(t *testing.T, p *peer.Peer) *rig {
	r, logger := &rig{peer: p}, slog.New(slog.DiscardHandler)
	var err error
	r.accounts, err = accounts.Open(r.peer, accounts.Options{Logger: logger})
	testkit.Must(t, err)
	r.pinning, err = pinservice.Open(r.peer, pinservice.Options{Logger: logger})
	testkit.Must(t, err)
	r.sites, err = sites.Open(r.peer, sites.Options{Account: accounts.OwnerNamed, Logger: logger})
	testkit.Must(t, err)
	r.s3, err = s3.Open(r.peer, s3.Options{Accounts: r.accounts, Sites: r.sites, Listens: true,
		Region: "us-east-1", Logger: logger, DefaultKind: api.OnIPFS})
	testkit.Must(t, err)
	r.Moves, err = Open(r.peer, Options{Accounts: r.accounts, Sites: r.sites, S3: r.s3,
		ReviewKubo: config.ReviewKubo})
	testkit.Must(t, err)
	testkit.Must(t, r.peer.Pinset().Resources.Register(r.pinning.Feature().Resource))
	testkit.Must(t, r.peer.Pinset().Resources.Register(r.sites.Feature().Resource))
	testkit.Must(t, r.peer.Pinset().Resources.Register(r.s3.Feature().Resource))
	background(t, r.accounts.Feature().Serve)
	return r
}

// withSecret gives all rigs one secret, so that each can restore the backups of the others.
func withSecret(o *peer.Options) { o.Secret = make([]byte, 32) }

// serve runs the moves until the test ends or calls stop.
func (r *rig) serve(t *testing.T) (stop func()) { return background(t, r.Serve) }

func background(t *testing.T, serve func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(operator(t))
	var running sync.WaitGroup
	running.Go(func() {
		if err := serve(ctx); err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func operator(t *testing.T) context.Context { return authz.AsOperator(t.Context()) }

// start starts a move that may connect to the test's servers.
func (r *rig) start(t *testing.T, q api.MoveRequest) (id string) {
	t.Helper()
	status, err := r.Start(operator(t), q, true)
	testkit.Must(t, err)
	return status.ID
}

// await returns the status of a move once it satisfies ok.
func (r *rig) await(t *testing.T, id string, ok func(api.MoveStatus) bool) api.MoveStatus {
	t.Helper()
	var status api.MoveStatus
	testkit.Eventually(t, time.Minute, "the move gets there", func() bool {
		var err error
		status, err = r.Get(operator(t), id)
		testkit.Must(t, err)
		return ok(status)
	})
	return status
}

// finish runs a move to its end.
func (r *rig) finish(t *testing.T, q api.MoveRequest) api.MoveStatus {
	t.Helper()
	return r.await(t, r.start(t, q), api.MoveStatus.Ended)
}

// counts are the numbers of a move that tests compare.
type counts struct{ pins, names, files, keys, settings, known, pending, incomplete, refused int }

// expect runs a move that must be done with these counts.
func (r *rig) expect(t *testing.T, q api.MoveRequest, want counts) api.MoveStatus {
	t.Helper()
	s := r.finish(t, q)
	got := counts{s.Pins, s.Names, s.Files, s.Keys, s.Settings, s.Known, s.Pending, s.Incomplete,
		s.Refused}
	if s.State != api.MoveDone || got != want {
		t.Fatalf("the move is %s with %+v, want %+v: %s %+v", s.State, got, want, s.Error, s.Problems)
	}
	return s
}

// contains checks that a value, as printed, has all parts.
func contains(t *testing.T, value any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text := fmt.Sprint(value); !strings.Contains(text, part) {
			t.Errorf("%q lacks %q", text, part)
		}
	}
}

// pinned returns a pin that must exist.
func (r *rig) pinned(t *testing.T, c string) clusterapi.Pin {
	t.Helper()
	pin, err := r.peer.Pinset().PinGet(operator(t), clusterapi.NewCid(cid.MustParse(c)))
	if err != nil {
		t.Fatalf("the pin of %s: %v", c, err)
	}
	return pin
}

func (r *rig) isPinned(t *testing.T, c string) bool {
	_, err := r.peer.Pinset().PinGet(operator(t), clusterapi.NewCid(cid.MustParse(c)))
	return err == nil
}

func (r *rig) hasBlock(t *testing.T, c string) bool {
	t.Helper()
	has, err := r.peer.Node().Blockstore.Has(t.Context(), cid.MustParse(c))
	testkit.Must(t, err)
	return has
}

// call sends a request to the handler of a feature, and decodes the response unless into is nil.
func call(ctx context.Context, t *testing.T, h http.Handler, method, path, body string, into any) {
	t.Helper()
	request := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	h.ServeHTTP(response, request)
	if response.Code >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %d %s", method, path, response.Code, response.Body)
	}
	if into != nil {
		testkit.Must(t, json.Unmarshal(response.Body.Bytes(), into))
	}
}

// serveHTTP returns the URL of a server that ends with the test.
func serveHTTP(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// tempFile returns the path of a new file.
func tempFile(t *testing.T, name string, content []byte) string {
	return filepath.Join(testkit.TempTree(t, map[string][]byte{name: content}), name)
}
