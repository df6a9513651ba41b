package pinservice

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/test/testkit"
)

// The peer of the first upload has committed it, and has died with the only copy.
func testRetrySuppliesLostContent(t *testing.T, r uploadRig) {
	const content = "only on the dead peer"
	ctx, address := authz.AsOperator(t.Context()), r.link(adminToken, "")
	parsed, err := url.Parse(address)
	testkit.Must(t, err)
	l, err := r.links.open(ctx, parsed.Query().Get(tokenParameter))
	testkit.Must(t, err)
	first := request{id: newRequestID(time.Now()),
		pin: Pin{Cid: clusterapi.NewCid(cid.MustParse(testkit.BlockCID(content)))}}
	testkit.Must(t, r.change(ctx, func(d *draft) error {
		if err := r.links.spend(d, l, first); err != nil {
			return err
		}
		return d.add(first)
	}))

	again := want[PinStatus](t, r.upload(address, content), http.StatusConflict)
	if again.RequestID != first.id.String() || !r.hasBlock(content) {
		t.Errorf("got %+v, want the request %s and its block", again, first.id)
	}
	testkit.Await(t, "the request is pinned", func() bool {
		got := r.ask(adminToken, "GET", "/psa/pins/"+again.RequestID, "")
		return want[PinStatus](t, got, http.StatusOK).Status == statusPinned
	})
}

func testLinksEndWithTheirCredentials(t *testing.T, r uploadRig) {
	change := func(token api.Grant, body string) {
		want[any](t, r.ask(adminToken, "PUT", "/access/tokens/"+token.ID, body), http.StatusOK)
	}
	narrowed, expired, parent := r.token(""), r.token(""), r.token("")
	issued := want[api.Grant](t, r.ask(parent.Token, "POST", "/token", ""), http.StatusOK)
	defer r.accounts.Use(accounts.Settings{AdminToken: adminToken})
	for _, c := range []struct {
		name, token string
		end         func()
	}{
		{"lost scope", narrowed.Token, func() { change(narrowed, `{"scopes":["read"]}`) }},
		{"expiry", expired.Token, func() {
			change(expired, `{"expire_in":"1s"}`)
			testkit.Await(t, "the token has expired", func() bool {
				return r.ask(expired.Token, "GET", "/access/self", "").code == http.StatusUnauthorized
			})
		}},
		{"revoked parent", issued.Token,
			func() { r.ask(adminToken, "DELETE", "/access/tokens/"+parent.ID, "") }},
		{"new admin token", adminToken,
			func() { r.accounts.Use(accounts.Settings{AdminToken: adminToken + "2"}) }},
	} {
		before, after := r.link(c.token, ""), r.link(c.token, "")
		want[PinStatus](t, r.upload(before, c.name), http.StatusOK)
		c.end()
		for _, link := range []string{before, after} {
			if got := r.upload(link, c.name); got.code != http.StatusForbidden {
				t.Errorf("%s: %+v, want 403", c.name, got)
			}
		}
	}
}

// trickle is an endless body of single bytes. Each read cancels its request, as the deadline of a
// link or a revocation would.
type trickle struct {
	cancel context.CancelFunc
	reads  int
}

func (b *trickle) Read(p []byte) (int, error) {
	b.cancel()
	b.reads++
	return copy(p, "a"), nil
}

// Neither the header of a form nor the ignored body of a second use outlasts the link.
func testTricklingBodiesEnd(t *testing.T, r uploadRig) {
	unused, spent := r.link(adminToken, ""), r.link(adminToken, "")
	want[PinStatus](t, r.upload(spent, "before the trickle"), http.StatusOK)
	for name, link := range map[string]string{"unused": unused, "spent": spent} {
		ctx, cancel := context.WithCancel(t.Context())
		body := &trickle{cancel: cancel}
		req := httptest.NewRequestWithContext(ctx, "POST", link, body)
		req.Header.Set("Content-Type", formType)
		r.serveLink(httptest.NewRecorder(), req)
		cancel()
		if body.reads != 1 {
			t.Errorf("the body for the %s link was read %d times, want once", name, body.reads)
		}
	}
}

// A link waits while a new cluster has no finish yet, but not for the finish of a real upgrade.
func TestLinksAwaitOnlyTheFounder(t *testing.T) {
	for _, last := range []api.Upgrade{
		{Finished: true}, {Waiting: []string{"old"}}, {RollbackUntil: time.Now()},
	} {
		synctest.Test(t, func(t *testing.T) {
			asked := 0
			awaitFounder(t.Context(), func(context.Context) (api.Upgrade, error) {
				if asked++; asked < 3 {
					return api.Upgrade{}, nil
				}
				return last, nil
			})
			if asked != 3 {
				t.Errorf("%+v: asked %d times, want 3", last, asked)
			}
		})
	}
}
