package main

import (
	"errors"
	"io/fs"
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

// markGatewayLocal creates localGatewayFile if the data directory lacks it.
func markGatewayLocal(dataDir string) error {
	marker := filepath.Join(dataDir, localGatewayFile)
	if exists(marker) {
		return nil // a peer with a full disk must still start
	}
	if err := datadir.Create(dataDir); err != nil {
		return err
	}
	return disk.WritePrivate(marker, nil)
}
