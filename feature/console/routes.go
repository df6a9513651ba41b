package console

import (
	"net/http"
	"slices"

	"github.com/underlay/underlay/feature/accounts"
)

// route connects a URL pattern to a page or an action. The function accessRows lists the scopes
// that each route requires.
type route struct {
	method, path string
	handle       handler
}

// handler returns the route's handler. Every POST except the sign-in fails early if the cluster has
// no leader.
func (r route) handler() handler {
	if r.method == http.MethodPost && r.path != accounts.SignInPath {
		return withLeader(r.handle)
	}
	return r.handle
}

// contentRoutes builds the areas that show and change content, and returns their routes.
func contentRoutes(s Sources) []route {
	pins := pinStore{s.Pins, s.KindOf}
	finder := &pinFinder{pins: pins, unfinished: s.Unfinished}
	reader := &contentReader{contents: s.Contents, commands: commandRunner{s.Commands}}
	uploads := uploader{add: s.Add}
	private := privateStore{buckets: s.Buckets, shares: s.Shares}
	names := &publisher{sites: s.Sites, pins: pins, uploader: uploads, buckets: s.Buckets}
	trees := &treeFinder{sites: s.Sites, pins: pins, reader: reader, uploader: uploads,
		publisher: names}

	overview := &overviewPages{pins: pins, finder: finder}
	list := &listPages{pins: pins, finder: finder, reader: reader, trees: trees,
		private: private, sites: s.Sites, projects: &projectCache{pins: pins, contents: s.Contents}}
	items := &treePages{trees: trees, reader: reader, sites: s.Sites, pins: pins,
		history: nameHistory{s.Sites}, publisher: names, cannotPublish: s.CannotPublish}
	onePin := &pinPages{pins: pins, reader: reader, trees: trees, items: items,
		uploader: uploads, publisher: names}
	add := &addPages{pins: pins, uploader: uploads, publisher: names, private: private}
	buckets := &bucketPages{buckets: s.Buckets, shares: s.Shares}
	return slices.Concat(overview.routes(), list.routes(), items.routes(), onePin.routes(),
		newPicturePages(reader).routes(), downloadPages{}.routes(), add.routes(), buckets.routes())
}

// clusterRoutes builds the areas for health, history, sign-in and administration, and returns their
// routes.
func clusterRoutes(s Sources) []route {
	health := &healthPages{links: s.Links, hours: s.Hours}
	history := &historyPages{sites: s.Sites, history: nameHistory{s.Sites}, events: s.Events,
		outages: s.Outages}
	signIn := &signInPages{sessions: s.Sessions}
	admin := &adminPages{sessions: s.Sessions, backups: s.Backups, settings: s.Settings,
		audit: s.Audit, apiURL: s.APIURL}
	keys := &keyPages{buckets: s.Buckets}
	return slices.Concat(health.routes(), history.routes(), signIn.routes(), admin.routes(),
		keys.routes(), accountRoutes(), moveRoutes())
}
