package accounts

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"golang.org/x/crypto/bcrypt"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sharedlog"
)

// rig is one peer, whose guard protects a handler that always returns 299.
type rig struct {
	t           testing.TB
	id          peer.ID
	values      *sharedlog.Member
	registry    *Registry
	guard       *Guard
	handler     http.Handler
	log         *lockedBuffer
	others      *[]*rig
	clockOffset *atomic.Int64 // of the members' clocks before this machine's
}

// passed is the status of that handler.
const passed = 299

// newRigs returns peers with the same credentials. edit changes the options of their guards.
func newRigs(t testing.TB, n int, edit func(*Options)) []*rig {
	t.Helper()
	log, rigs := sharedlog.New(), new([]*rig)
	for range n {
		id, err := test.RandPeerID()
		testkit.Must(t, err)
		r := &rig{t: t, id: id, values: log.Join(t), log: &lockedBuffer{}, others: rigs,
			clockOffset: new(atomic.Int64)}
		logger := slog.New(slog.NewTextHandler(r.log, nil))
		if r.registry, err = OpenRegistry(r.values, r, logger); err != nil {
			t.Fatal(err)
		}
		o := Options{Settings: Settings{Open: true}, Logger: logger, PasswordCost: bcrypt.MinCost}
		if edit != nil {
			edit(&o)
		}
		r.guard = newGuard(t, r.registry, o)
		r.handler = r.guard.Wrap(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if sent := req.Header.Get("Authorization"); sent != "" && r.guard.Configured() {
				t.Errorf("the guard passed on the credential %q", sent)
			}
			w.WriteHeader(passed)
		}), Private)
		r.serve()
		*rigs = append(*rigs, r)
	}
	return *rigs
}

// newGuard returns a guard that also knows rows like those of the console and the pinning service.
func newGuard(t testing.TB, registry *Registry, o Options) *Guard {
	t.Helper()
	g, err := New(registry, o)
	testkit.Must(t, err)
	err = g.UseRoutes(slices.Concat(g.routes(),
		access.Row{Needs: access.Public}.For("GET /ui/static/{name}", "GET "+SignInPath,
			"POST "+SignInPath),
		access.Row{Needs: access.Read, Shared: true}.For("GET /ui", "GET /ui/{rest...}"),
		access.Row{Needs: access.Read}.For("GET /ui/buckets", "GET /psa/pins", "GET "+AccountPath,
			"POST "+AccountPath, "POST "+AccountPath+"/sign-out"),
		access.Row{Needs: access.Pin, Shared: true}.For("POST /ui/pins", "POST /ui/pins/{rest...}"),
		access.Row{Needs: access.Pin}.For("POST /psa/pins"),
		access.Row{Needs: access.Add, Shared: true}.For("POST /ui/add"),
		access.Row{Needs: access.Admin}.For("GET /ui/admin", "POST /ui/admin/{rest...}"),
	))
	testkit.Must(t, err)
	return g
}

// serve runs the registry until the test ends.
func (r *rig) serve() {
	ctx, cancel := context.WithCancel(authz.AsOperator(context.Background()))
	done := make(chan error, 1)
	go func() { done <- r.registry.Serve(ctx) }()
	r.t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			r.t.Errorf("serve registry: %v", err)
		}
	})
}

// ID implements Peers.
func (r *rig) ID() peer.ID { return r.id }

func (r *rig) MemberNames(context.Context) (map[peer.ID]string, error) {
	names := make(map[peer.ID]string)
	for _, other := range *r.others {
		names[other.id] = ""
	}
	return names, nil
}

func (r *rig) Now() time.Time { return time.Now().Add(time.Duration(r.clockOffset.Load())) }

// send sends a request with a credential, which is a token, user:password, or empty.
func (r *rig) send(method, target, credential, body string) *httptest.ResponseRecorder {
	r.t.Helper()
	w := httptest.NewRecorder()
	r.handler.ServeHTTP(w, r.request(method, target, credential, body))
	return w
}

func (r *rig) request(method, target, credential, body string) *http.Request {
	req := httptest.NewRequest(method, target, strings.NewReader(body))
	user, password, basic := strings.Cut(credential, ":")
	switch {
	case basic:
		req.SetBasicAuth(user, password)
	case credential != "":
		req.Header.Set("Authorization", "Bearer "+credential)
	}
	return req
}

// want checks the status of the response and returns its body.
func (r *rig) want(status int, method, target, credential, body string) string {
	r.t.Helper()
	w := r.send(method, target, credential, body)
	if w.Code != status {
		r.t.Fatalf("%s %s: %d %s, want %d", method, target, w.Code, w.Body, status)
	}
	return w.Body.String()
}

// token creates a token with the credential as. scopes are the elements of a JSON list.
func (r *rig) token(as, scopes string, more ...string) (id, secret string) {
	r.t.Helper()
	body := fmt.Sprintf(`{"name": "test", "scopes": [%s]%s}`, scopes,
		strings.Join(append([]string{""}, more...), ","))
	var made struct{ ID, Token string }
	r.decode(r.want(http.StatusCreated, "POST", "/access/tokens", as, body), &made)
	return made.ID, made.Token
}

// lockedBuffer is a buffer for several goroutines.
type lockedBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.String()
}
