// Package publish publishes a selection of pins as a list under a name, and keeps it current.
//
// A list is an ordinary published name, whose owner, quota, copies and backups apply. One log entry
// commits each version together with the list's record. The list ends once the name shows another
// version than that record, so the leader never overwrites anybody's content.
//
// Start at selection.go, which chooses the public pins.
package publish

import (
	"context"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// maxRequestBytes is the limit of the body of POST /lists/NAME.
const maxRequestBytes = 4 << 10

// Options are all required.
type Options struct {
	Sites   *sites.Sites
	Buckets *buckets.Store
	Policy  func() *policy.Policy // the gateway's, which is opened after the features
}

// Lists has the published lists of a cluster. Its methods act for the owner of their context.
type Lists struct {
	o     Options
	peer  *peer.Peer
	state *consensus.Consensus
	table records.Table[list] // by IPNS name
}

// Open returns the published lists of a peer's cluster.
func Open(p *peer.Peer, o Options) (*Lists, error) {
	l := &Lists{o: o, peer: p, state: p.Replicated(),
		table: records.NewTable[list](p.Replicated(), space.List+"/")}
	o.Sites.UseLists(l)
	return l, nil
}

// Feature describes the published lists to the daemon.
func (l *Lists) Feature() feature.Feature {
	read := access.Row{Needs: access.Read, On: "published lists"}
	write := access.Row{Needs: access.Add | access.Pin, On: "published lists",
		Does: access.QueriesNetwork, Audited: true}
	return feature.Feature{
		Routes: []access.Route{
			{Pattern: "GET /lists", Row: read, Handle: fault.List(rest.Returns(l.serveList))},
			{Pattern: "POST /lists/{name}", Row: write, Handle: rest.Returns(l.servePublish)},
		},
		LeaderTasks: []leadertask.Task{newUpdater(l).task()},
		Overview:    overview.Section{Report: l.report, Summarize: alerts},
	}
}

func (l *Lists) serveList(r *http.Request) (any, error) { return l.List(r.Context()) }

func (l *Lists) servePublish(r *http.Request) (any, error) {
	var body api.ListRequest
	if err := fault.ReadJSON(r, maxRequestBytes, &body); err != nil {
		return nil, err
	}
	return l.Publish(r.Context(), r.PathValue("name"), body)
}

func (l *Lists) report(ctx context.Context, v *api.Vitals) {
	all, _ := l.List(consensus.WithStale(authz.AsOperator(ctx))) // see overview.Section
	for _, one := range all {
		if one.Problem != "" {
			v.FailingLists = append(v.FailingLists, one.Label)
		}
	}
}

func alerts(o *api.Overview) []api.Alert {
	return overview.NamesAlert(o, func(p api.PeerOverview) []string { return p.FailingLists },
		api.Alert{Kind: api.AlertMirrors,
			Text: "These published lists no longer follow their pins",
			Repair: "Repeat \"underlay publish --pins NAME\", which updates a list or shows its problem. " +
				"\"underlay names rm NAME\" ends a list."})
}
