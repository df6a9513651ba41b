package main

import (
	"errors"
	"slices"
	"sync"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/peer"
)

// kuboWarnings has the warnings about kubo's settings that are logged, and still true.
type kuboWarnings struct {
	mu     sync.Mutex
	logged []*config.Fault
}

// warnOfKuboSettings logs each of the node's settings that has no effect, once for each value. Any
// goroutine may call it after the peer has opened.
func (d *daemon) warnOfKuboSettings() {
	w := &d.kuboWarnings
	w.mu.Lock()
	defer w.mu.Unlock()
	node, err := d.peer.NodeSettings()
	if err != nil { // the repository is closed
		return
	}
	found := d.settings.current.Load().IPFSWarnings(node)
	for _, f := range found {
		if !slices.ContainsFunc(w.logged, func(old *config.Fault) bool { return errors.Is(old, f) }) {
			d.logger.Warn("a setting of kubo does not apply", "setting", f.Setting, "reason", f.Problem)
		}
	}
	w.logged = found
}

// warnOfKuboSettings prints the warnings that a peer with these settings would log. It finds the
// changes through the API in the data directory.
func (e environment) warnOfKuboSettings(conf config.Config) {
	shared, unreadable := peer.SharedSettings(conf.DataDir)
	found, err := conf.IPFSWarningsWith(shared)
	if err := errors.Join(unreadable, err); err != nil {
		e.warn("the changes of \"ipfs config\" were not checked: " + err.Error())
		found, _ = conf.IPFSWarningsWith(nil) // there is nothing to decode
	}
	for _, f := range found {
		if f.Source == "" {
			f.Source = "set through the API"
		}
		e.warn(f)
	}
}
