package main

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

func TestExpiringCertificatesAreLogged(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var log strings.Builder
	e := expiryWatcher{logger: slog.New(slog.NewTextHandler(&log, nil))}
	e.problems = func(context.Context) ([]api.Certificate, []string, error) {
		stop()
		in := func(days time.Duration) time.Time { return time.Now().Add(days * 24 * time.Hour) }
		return []api.Certificate{{Name: "past", End: in(-1)}, {Name: "tomorrow", End: in(1)},
			{Name: "later", End: in(15)}}, nil, nil
	}
	testkit.Must(t, e.Serve(ctx))
	lines := strings.Split(strings.TrimSpace(log.String()), "\n")
	if len(lines) != 2 || !strings.Contains(lines[0], "has expired") ||
		!strings.Contains(lines[1], "name=tomorrow") || len(e.expiringSoon()) != 2 || len(e.all()) != 3 {
		t.Errorf("logged %q; %d of %d expire soon", lines, len(e.expiringSoon()), len(e.all()))
	}
}
