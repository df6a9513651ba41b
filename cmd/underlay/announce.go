package main

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"net"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/runfile"
)

// announce writes a run file, by which the command line of the same user finds the peer. Without
// such a file users need --api.
func announce(conf config.Config, api, gateway net.Addr, env environment,
	logger *slog.Logger) (withdraw func() error) {
	none := func() error { return nil }
	if env.lookup == nil {
		return none
	}
	dirs := runfile.Dirs(env.lookup)
	if len(dirs) == 0 {
		return none
	}
	scheme, cert := "http", ""
	if conf.API.TLSCert != "" {
		scheme = "https"
		cert, _ = filepath.Abs(conf.API.TLSCert)
	}
	token := ownTokenFile(conf)
	if token != "" {
		token, _ = filepath.Abs(token) // on failure the command line resolves the path
	}
	entry, err := runfile.Announce(dirs[0], runfile.Peer{
		Name: conf.Name, DataDir: conf.DataDir, PID: os.Getpid(), Cluster: clusterOf(conf),
		API: scheme + "://" + reachable(api), CertFile: cert, TokenFile: token,
		Gateway: cmp.Or(gatewayLinks(conf.Gateway).URL, "http://"+gateway.String()),
	})
	if err != nil {
		logger.Warn("commands need --api to find this peer", "error", err)
		return none
	}
	return entry.Close
}

// reachable returns the address at which this machine reaches a listener.
func reachable(addr net.Addr) string {
	host, port, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port)
}

// clusterOf returns an identifier that is equal for peers with the same secret. Without a secret in
// the settings, the peer is a cluster of its own.
func clusterOf(conf config.Config) string {
	of := []byte("data directory " + conf.DataDir)
	if secret, err := conf.Cluster.Secret.Bytes(); err == nil && len(secret) > 0 {
		of = append([]byte("underlay cluster of secret "), secret...)
	}
	sum := sha256.Sum256(of)
	return hex.EncodeToString(sum[:8])
}
