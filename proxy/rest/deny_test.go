package rest

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/shared/denylist"
	"github.com/underlay/underlay/test/testkit/lone"
)

// leaderless fails like the denylist of a cluster without a leader.
type leaderless struct{ Denylist }

func (leaderless) List(context.Context) ([]api.DenyRule, error) {
	return nil, consensus.ErrNoLeader
}

func (leaderless) Add(context.Context, api.DenyRule) (api.DenyRule, error) {
	return api.DenyRule{}, consensus.ErrNoLeader
}

func TestDeny(t *testing.T) {
	list, err := denylist.Open(denylist.Options{State: lone.Open(t, t.TempDir()),
		Apply: func([]api.DenyRule) error { return nil }, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	s := serve(t, newFake(), func(o *Options) { o.Denylist = list })
	for _, c := range []struct {
		method, path, body string
		status             int
		contains           string
	}{
		{"GET", "/deny", "", 200, "[]"},
		{"POST", "/deny", `{"rule":"ipns://Example.org","status":451,"reason":"why"}`, 201,
			`"rule":"/ipns/example.org","status":451,"reason":"why"`},
		{"GET", "/deny", "", 200, `[{"rule":"/ipns/example.org"`},
		{"POST", "/deny", `{"rule":"nothing"}`, 400, "invalid rule"},
		{"POST", "/deny", `{"rule":"ipns://example.org","by":"somebody else"}`, 400, "unknown field"},
		{"POST", "/deny", `{"rule":"ipns://example.org","status":404}`, 400, "410 or 451"},
		{"POST", "/deny", `rule`, 400, "read the rule"},
		{"POST", "/deny", `{"reason":"` + strings.Repeat("a", denyBytes) + `"}`, 413, "too large"},
		{"DELETE", "/deny?rule=/ipns/example.org", "", 204, ""},
		{"DELETE", "/deny?rule=/ipns/example.org", "", 404, "no such rule"},
		{"GET", "/deny/rule?rule=ipns://Example.org", "", 200, `{"rule":"/ipns/example.org"}`},
		{"GET", "/deny/rule?rule=nothing", "", 400, "invalid rule"},
		{"PUT", "/deny", "", 405, ""},
	} {
		got := ask(t, c.method, s.URL+c.path, c.body)
		if got.StatusCode != c.status || !strings.Contains(got.body, c.contains) {
			t.Errorf("%s %s %s: %d %s", c.method, c.path, c.body, got.StatusCode, got.body)
		}
	}
	got := ask(t, "POST", s.URL+"/deny", `{"rule":"/ipns/example.org"}`)
	var made api.DenyRule
	if err := json.Unmarshal([]byte(got.body), &made); err != nil || time.Since(made.At) > time.Hour {
		t.Errorf("%s: %+v, %v", got.body, made, err)
	}
	s = serve(t, newFake(), func(o *Options) { o.Denylist = leaderless{} })
	for _, method := range []string{"GET", "POST"} {
		if got := ask(t, method, s.URL+"/deny", `{"rule":"/ipns/example.org"}`); got.StatusCode != 503 ||
			got.Header.Get("Retry-After") == "" {
			t.Errorf("%s without a leader: %d", method, got.StatusCode)
		}
	}
}
