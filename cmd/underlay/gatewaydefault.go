package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/datadir"
)

// localGatewayFile is a marker for a rollback. Without it, release 0.8 opens the gateway to the
// network unless gateway.listen is set.
const localGatewayFile = "gateway-is-local"

// exists also returns true on errors, which keep the peer from starting anyway.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// markGatewayLocal creates localGatewayFile if the data directory lacks it. A peer that has run
// before only warns of a failure, because it must start on a full disk too.
func markGatewayLocal(dataDir string, logger *slog.Logger) error {
	marker := filepath.Join(dataDir, localGatewayFile)
	if exists(marker) {
		return nil
	}
	if err := datadir.Create(dataDir); err != nil {
		return err
	}
	err := disk.WritePrivate(marker, nil)
	if err != nil && datadir.HasPeer(dataDir) {
		logger.Warn("a rollback to 0.8 would open the gateway to the network; set gateway.listen, or "+
			"repair the disk and restart this peer", "error", err)
		return nil
	}
	return err
}
