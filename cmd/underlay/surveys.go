package main

import (
	"context"
	"log/slog"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cmd/underlay/meter"
	"github.com/underlay/underlay/internal/metrics/history"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/overview"
)

// surveys collect the state of all members, for the console and the overview.
type surveys struct {
	overview *overview.Collector
	copies   *overview.Counter
	links    *member.Survey[wire.Links]
	hours    *member.Survey[history.Hour]
	outages  *member.Survey[[]wire.Outage]
}

func newSurveys(own self, m *meter.Meter, logger *slog.Logger) surveys {
	p := own.Peer
	hour := func(context.Context) (history.Hour, error) { return m.History.Hour(), nil }
	copies := overview.NewCounter(p.API(), logger)
	return surveys{
		overview: overview.New(own, p, copies),
		copies:   copies,
		links:    member.NewSurvey(p, "/node/links", time.Second, p.Links),
		hours:    member.NewSurvey(p, "/node/hour", history.Interval/2, hour),
		outages:  member.NewSurvey(p, "/node/outages", time.Second, p.Outages),
	}
}

// self adds the gateway's URL and the expiring certificates to the vitals of this peer.
type self struct {
	*peer.Peer
	gateway string // URL
	expiry  *expiry
}

// Vitals implements overview.Self.
func (s self) Vitals(ctx context.Context) (wire.Vitals, error) {
	v, err := s.Peer.Vitals(ctx)
	v.Gateway, v.Expiring = s.gateway, s.expiry.soon()
	return v, err
}
