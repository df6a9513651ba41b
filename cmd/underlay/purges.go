package main

import (
	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer/shared/cdn"
)

// openPurges prepares the purges of the CDN.
func (d *daemon) openPurges() {
	g, state, logger := d.conf.Gateway, d.peer.Replicated(), d.log(logging.Gateway)
	d.lists = &cdn.DenylistPurges{State: state, Logger: logger}
	d.purger = cdn.New(cdn.Options{State: state, Logger: logger,
		Hook: cdn.Hook{URL: g.PurgeURL, TokenFile: g.PurgeTokenFile},
		Cloudflare: cdn.Cloudflare{URL: g.CloudflareURL, Zone: g.CloudflareZone,
			TokenFile: g.CloudflareTokenFile}})
}

// listsChanged returns the receiver of changes of the denylists, or nil without a CDN.
func (d *daemon) listsChanged() func(tags []string) {
	if !d.conf.Gateway.HasCDN() {
		return nil
	}
	return d.lists.Changed
}

// purgeHealth returns the state of the purges if this peer leads and has a CDN, and otherwise nil.
func (d *daemon) purgeHealth() *api.PurgeVitals {
	if !d.conf.Gateway.HasCDN() || !d.peer.Replicated().Leads() {
		return nil
	}
	return d.purger.Health()
}
