// Package feature defines how an optional feature plugs into the core. Each feature has one folder
// below this one, and one line in cmd/underlay/features.go.
//
// A feature has a function Open(*peer.Peer, Options), whose result has the method Feature. It may
// import the core, and the features before it in that list. The core imports no feature.
package feature

import (
	"context"
	"net/http"

	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
)

// Feature is everything that a feature adds to a peer. All fields are optional.
type Feature struct {
	// Routes need the scopes of their rows. The REST API serves them, unless Path is set.
	Routes []access.Route
	// Handler serves Routes and everything else below Path, such as /ui/, on the private listener.
	Path    string
	Handler http.Handler
	// Gateway serves links on the public gateway, by their paths below gatewayconf.PrivatePath. The
	// handlers authorize their requests. The gateway limits them, and keeps them out of caches.
	// The handler of gatewayconf.UploadPath takes its memory with upload.Budget.ServeVisitor.
	Gateway map[string]http.Handler
	// Serve runs on every member until its context ends, which is after the last client's request. It
	// acts for the operator, as do the LeaderTasks. A request acts for its caller.
	Serve func(context.Context) error
	// LeaderTasks run on the leader.
	LeaderTasks []leadertask.Task
	// Resource is the kind of thing that accounts own through the feature. Its rules for a restore
	// are its methods, see restore.RuleProvider.
	Resource pins.Resource
	// Overview adds the feature's state and alerts to the status of the cluster.
	Overview overview.Section
	// Close is called after Serve has returned, and before the peer closes.
	Close func() error
}
