package main

import (
	"fmt"
	"path/filepath"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/disk"
)

// This file keeps a private peer out of the public IPFS network if its settings are lost or silent.

// markPrivate creates the file from which config takes the default of public_network.
func markPrivate(dataDir string) error {
	marker := filepath.Join(dataDir, config.PrivateMarker)
	if exists(marker) {
		return nil
	}
	if err := disk.WritePrivate(marker, nil); err != nil {
		return fmt.Errorf("record that this peer is private: %w", err)
	}
	return nil
}

// recordNetwork marks a peer that is or was private, before the node rewrites its configuration. A
// failure only causes a warning, because a peer must start on a full disk too.
func (d *daemon) recordNetwork() {
	if d.conf.PublicNetwork && !d.conf.WasPrivate() {
		return
	}
	if !d.conf.IsSet("public_network") {
		d.logger.Info("staying out of the public IPFS network, because this peer has been private, " +
			"has a swarm key, or joins private peers; to join it, set public_network to true")
	}
	if err := markPrivate(d.conf.DataDir); err != nil {
		d.logger.Warn("cannot write to the data directory; the next start tries again", "error", err)
	}
}

// becomePrivate makes the next run of a stopped peer private, unless its settings say otherwise.
func (pr *process) becomePrivate() error {
	if err := markPrivate(pr.settings.current.Load().DataDir); err != nil {
		return err
	}
	conf, err := pr.settings.read() // other defaults depend on the network
	if err != nil {
		return wrongSettings(err)
	}
	pr.settings.store(conf, conf)
	return nil
}
