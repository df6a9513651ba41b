package main

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// offlineNode keeps a node of these tests from contacting anybody, even if it counts as public.
const offlineNode = `{"Bootstrap": [], "AutoConf": {"Enabled": false}, "DNS": {"Resolvers": {}},
	"Routing": {"Type": "dht", "DelegatedRouters": []}, "Swarm": {"DisableNatPortMap": true},
	"Addresses": {"Swarm": ["/ip4/127.0.0.1/tcp/0"]}}`

// silentSettings returns a loader of settings that lack public_network.
func silentSettings(vars map[string]string) func() (config.Config, error) {
	return func() (config.Config, error) {
		return config.Load(config.LoadOptions{
			Getenv: func(name string) (string, bool) { value, ok := vars[name]; return value, ok }})
	}
}

// A peer that has lost its settings stays private, by its marker and by its node's configuration.
// So does a new peer that joins it.
func TestPrivateClusterStaysPrivate(t *testing.T) {
	member := openDaemon(t).conf
	marker := filepath.Join(member.DataDir, config.PrivateMarker)
	testkit.Must(t, os.Remove(marker))
	lost, err := silentSettings(map[string]string{"UNDERLAY_DATA_DIR": member.DataDir})()
	if err != nil || lost.PublicNetwork {
		t.Errorf("a peer without settings and marker: public %t, %v", lost.PublicNetwork, err)
	}

	api := testkit.FreeAddr(t)
	load := silentSettings(map[string]string{
		"UNDERLAY_NAME": "new", "UNDERLAY_DATA_DIR": t.TempDir(), "UNDERLAY_IPFS": offlineNode,
		"UNDERLAY_GATEWAY_LISTEN": testkit.FreeAddr(t), "UNDERLAY_API_LISTEN": api,
		"UNDERLAY_API_REST_LISTEN": "", "UNDERLAY_PSA_LISTEN": "", "UNDERLAY_STORAGE_MAX": devStorageMax,
		"UNDERLAY_CLUSTER_LISTEN": testkit.FreeAddr(t), "UNDERLAY_CLUSTER_PEERS": member.Cluster.Listen,
		"UNDERLAY_CLUSTER_SECRET":           string(member.Cluster.Secret),
		"UNDERLAY_CLUSTER_BOOTSTRAP_EXPECT": "-1",
	})
	conf, err := load()
	if err != nil || !conf.PublicNetwork {
		t.Fatalf("a new peer: public %t, %v", conf.PublicNetwork, err)
	}
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, log.Close()) })
	logger := slog.New(slog.NewTextHandler(io.MultiWriter(testWriter{t, conf.Name}, log), nil))
	pr := &process{environment: environment{fatal: failAt(t)}, logger: logger,
		settings: newSettings(conf, load, logger)}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- pr.serveAndRejoin(ctx) }()
	t.Cleanup(func() {
		cancel()
		testkit.Must(t, <-ended)
	})
	itest.Eventually(t, time.Minute, func() error {
		return checkHealth(ctx, http.DefaultClient, "http://"+api)
	})
	if pr.settings.current.Load().PublicNetwork {
		t.Error("the new member is in the public network")
	}
	if n := bytes.Count(testkit.ReadFile(t, log.Name()), []byte("public_network to true")); n != 1 {
		t.Errorf("the log names the setting that joins %d times, want once", n)
	}
}
