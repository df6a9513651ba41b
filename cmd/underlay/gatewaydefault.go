package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/datadir"
)

// In release 0.1 gateway.listen defaulted to publicGateway, and its data directories keep
// that default. Newer directories are marked with localGatewayFile.
const (
	publicGateway    = "0.0.0.0:8080"
	localGatewayFile = "gateway-is-local"
)

// keepsPublicGateway reports whether gateway.listen is not set, and the data directory is from
// release 0.1.
func keepsPublicGateway(conf config.Config) bool {
	return conf.Source("gateway.listen") == "default" && datadir.HasPeer(conf.DataDir) &&
		!exists(filepath.Join(conf.DataDir, localGatewayFile))
}

// exists also returns true on errors, which keep the peer from starting anyway.
func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// recordGatewayDefault marks a new data directory, or warns that the gateway stays public.
func recordGatewayDefault(conf config.Config, logger *slog.Logger) error {
	if keepsPublicGateway(conf) {
		logger.Warn("the gateway is open to the network, which was the default in release 0.1; set "+
			"gateway.listen to keep or change this", "gateway", conf.Gateway.Listen)
		return nil
	}
	if datadir.HasPeer(conf.DataDir) {
		return nil
	}
	if err := datadir.Create(conf.DataDir); err != nil {
		return err
	}
	return disk.WritePrivate(filepath.Join(conf.DataDir, localGatewayFile), nil)
}
