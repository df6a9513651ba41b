package console_test

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/internal/metrics"
	"github.com/underlay/underlay/peer/link"
)

// fake is a cluster with the state that a test sets.
type fake struct {
	overview api.Overview
	links    link.Replies[api.Links]
	hours    link.Replies[metrics.Hour]
	recent   []api.Event
	outages  link.Replies[[]api.Outage]
	settings []console.Setting
	audit    []api.AuditEntry
	err      error
	pins     *fakePins

	names    names
	backups  backups
	adder    adder
	commands commands
	api      http.Handler
}

// Overview is the option Overview.
func (f *fake) Overview(context.Context) (api.Overview, error) {
	o := f.overview
	o.Verdict.Grade = cmp.Or(o.Verdict.Grade, api.Good)
	if len(o.Peers) == 0 {
		o.Leader = cmp.Or(o.Leader, "somebody")
	}
	return o, f.err
}

// RecentEvents implements console.Events.
func (f *fake) RecentEvents(int) ([]api.Event, string) { return f.recent, "7-1" }

// EventsBefore implements console.Events.
func (f *fake) EventsBefore(_ context.Context, until time.Time, each func(api.Event) bool) error {
	for _, e := range slices.Backward(f.recent) {
		if e.At.Before(until) && !each(e) {
			break
		}
	}
	return nil
}

// Entries implements rest.Audit.
func (f *fake) Entries(context.Context, api.AuditQuery) ([]api.AuditEntry, error) {
	return slices.Clone(f.audit), nil
}

// answers returns fixed replies of the members.
func answers[T any](all link.Replies[T], err error) console.Survey[T] {
	return func(context.Context) (link.Replies[T], error) { return all, err }
}

// newConsole creates the console of a fake cluster.
func newConsole(t *testing.T, f *fake) *console.Console {
	t.Helper()
	if f.pins == nil {
		f.pins = somePins(0)
	}
	if f.api == nil {
		f.api = http.NotFoundHandler()
	}
	return console.New(console.Sources{
		Pins: f.pins, KindOf: f.pins.KindOf, Contents: f.pins.Describe, Unfinished: f.pins.List,
		Add: f.adder.Add, Audit: f, Events: f, Outages: answers(f.outages, f.err),
		Options: console.Options{
			Overview: f.Overview, Sites: &f.names, Commands: &f.commands, API: f.api,
			Links: answers(f.links, f.err), Hours: answers(f.hours, f.err), Backups: &f.backups,
			Settings:      func() ([]console.Setting, error) { return f.settings, nil },
			AccountName:   func(id string) string { return strings.TrimPrefix(id, "user ") },
			CannotPublish: func(id string) bool { return id == "user vera" },
			Sessions:      &accounts.Guard{},
			Gateway:       console.Gateway{Port: "8080", WithoutKey: func() string { return "" }},
			Version:       "1.2.3", Logger: slog.New(slog.DiscardHandler),
		},
	})
}

// newRequest returns a request of the operator, as the guard passes it on.
func newRequest(method, path string, body io.Reader) *http.Request {
	return httptest.NewRequestWithContext(authz.AsOperator(context.Background()), method, path,
		body)
}

// get requests a path. header has names and values in turn.
func get(h http.Handler, path string, header ...string) *httptest.ResponseRecorder {
	r := newRequest(http.MethodGet, path, nil)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// wantParts checks that a page contains all parts.
func wantParts(t *testing.T, page string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(page, part) {
			t.Errorf("the page does not say %q:\n%s", part, page)
		}
	}
}
