package main

import (
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/backups"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/feature/mirrors"
	"github.com/underlay/underlay/feature/mirrors/publish"
	"github.com/underlay/underlay/feature/moves"
	"github.com/underlay/underlay/feature/pinservice"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/access"
)

// features are the open features of a daemon.
type features struct {
	all []feature.Feature // in the order of opening

	// These features are used by other features, or by the daemon's listeners.
	guard   *accounts.Guard
	pinning *pinservice.Service
	sites   *sites.Sites
	s3      *s3.Service
	mirrors *mirrors.Mirrors
	backups *backups.Backups
}

// featureList is the only list of features, in the order of opening. A line has the feature's Open,
// the function that returns its options, and the field that keeps it. The last two may be nil.
func (d *daemon) featureList() []opener {
	return []opener{
		use(accounts.Open, d.accountsOptions, &d.guard),
		use(pinservice.Open, d.pinningOptions, &d.pinning),
		use(sites.Open, d.sitesOptions, &d.sites),
		use(s3.Open, d.s3Options, &d.s3),
		use(moves.Open, d.movesOptions, nil),
		use(mirrors.Open, d.mirrorsOptions, &d.mirrors),
		use(publish.Open, d.publishOptions, nil),
		use(backups.Open, d.backupsOptions, &d.backups),
		use(console.Open, d.consoleOptions, nil),
	}
}

// opener opens one feature.
type opener func(*peer.Peer) (feature.Feature, error)

// use returns the opener for a line of featureList.
func use[O any, F interface{ Feature() feature.Feature }](open func(*peer.Peer, O) (F, error),
	options func() (O, error), keep *F) opener {
	return func(p *peer.Peer) (_ feature.Feature, err error) {
		var o O
		if options != nil {
			o, err = options()
			if err != nil {
				return feature.Feature{}, err
			}
		}
		opened, err := open(p, o)
		if err != nil {
			return feature.Feature{}, err
		}
		if keep != nil {
			*keep = opened
		}
		return opened.Feature(), nil
	}
}

// openFeatures opens all features. The caller must close d.features, even after an error.
func (d *daemon) openFeatures() error {
	for _, open := range d.featureList() {
		f, err := open(d.peer)
		if err != nil {
			return err
		}
		d.features.all = append(d.features.all, f)
		d.overview.Add(f.Overview)
		if f.Resource == nil {
			continue
		}
		if err := d.peer.Pinset().Resources.Register(f.Resource); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the features, in the reverse order of opening.
func (fs *features) Close() error {
	var errs []error
	for _, f := range slices.Backward(fs.all) {
		if f.Close != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}

// routes returns the routes of all features.
func (fs *features) routes() (routes []access.Route) {
	for _, f := range fs.all {
		routes = append(routes, f.Routes...)
	}
	return routes
}

// restRoutes returns the routes that the REST API serves for features.
func (fs *features) restRoutes() (routes []access.Route) {
	for _, f := range fs.all {
		if f.Path == "" {
			routes = append(routes, f.Routes...)
		}
	}
	return routes
}

// handlers returns the features' own handlers, by their paths on the private listener.
func (fs *features) handlers() map[string]http.Handler {
	handlers := make(map[string]http.Handler)
	for _, f := range fs.all {
		if f.Path != "" {
			handlers[f.Path] = f.Handler
		}
	}
	return handlers
}

// gatewayHandlers returns the features' handlers on the public gateway, by their paths.
func (fs *features) gatewayHandlers() map[string]http.Handler {
	handlers := make(map[string]http.Handler)
	for _, f := range fs.all {
		maps.Copy(handlers, f.Gateway)
	}
	return handlers
}

// tasks returns the features' work on every member.
func (fs *features) tasks() (tasks []task) {
	for _, f := range fs.all {
		if f.Serve != nil {
			tasks = append(tasks, f.Serve)
		}
	}
	return tasks
}

// leaderTasks returns the features' work on the leader.
func (fs *features) leaderTasks() (tasks []leadertask.Task) {
	for _, f := range fs.all {
		tasks = append(tasks, f.LeaderTasks...)
	}
	return tasks
}
