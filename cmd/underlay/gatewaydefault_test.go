package main

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/test/testkit"
)

// The default address is on loopback for new data directories, and public for those of earlier
// versions, with a warning. Settings always win.
func TestDefaultGatewayAddress(t *testing.T) {
	const local, mine = "127.0.0.1:8080", "127.0.0.1:9999"
	const raft, pins = "cluster/log/meta", "ipfs/underlay-pins/LOCK"
	for name, c := range map[string]struct {
		before     []string // files of the data directory
		file, flag string
		want       string
		warns      bool
	}{
		"new":                          {nil, "", "", local, false},
		"new, with an operator's file": {[]string{"denylists/own.deny"}, "", "", local, false},
		"new, opened": {nil, "gateway: {listen: 0.0.0.0:8080}", "",
			publicGateway, false},
		"prepared folders": {[]string{"ipfs/swarm.key", "ipfs/packs/x", "ipfs/underlay-pins/x",
			"cluster/log/x"}, "", "", local, false},
		"prepared identities": {[]string{"cluster/identity.json", "cluster/secret", "ipfs/config"}, "",
			"", local, false},
		"of an earlier version":     {[]string{raft, pins}, "", "", publicGateway, true},
		"earlier, without its node": {[]string{raft}, "", "", publicGateway, true},
		"earlier, without its log":  {[]string{pins}, "", "", publicGateway, true},
		"earlier, with a file":      {[]string{raft}, "gateway: {listen: " + mine + "}", "", mine, false},
		"earlier, with a flag":      {[]string{raft}, "", mine, mine, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			data, file := filepath.Join(dir, "data"), filepath.Join(dir, "underlay.yaml")
			createFiles(t, data, c.before...)
			testkit.Must(t, os.WriteFile(file, []byte(c.file), 0o600))
			for start := range 2 {
				cmd := &cobra.Command{}
				load := withConfig(cmd, environment{})
				args := []string{"--config", file, "--data-dir", data}
				if c.flag != "" {
					args = append(args, "--gateway-listen", c.flag)
				}
				testkit.Must(t, cmd.ParseFlags(args))
				conf, err := load()
				testkit.Must(t, err)
				var log bytes.Buffer
				testkit.Must(t, recordGatewayDefault(conf, slog.New(slog.NewTextHandler(&log, nil))))
				if conf.Gateway.Listen != c.want || strings.Contains(log.String(), "is open") != c.warns {
					t.Errorf("start %d: the gateway is on %s, want %s; log: %s", start, conf.Gateway.Listen,
						c.want, &log)
				}
				createFiles(t, data, raft, pins) // as the peer does
			}
		})
	}
}

// createFiles creates empty files below a directory.
func createFiles(t *testing.T, dir string, paths ...string) {
	for _, path := range paths {
		path = filepath.Join(dir, path)
		testkit.Must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testkit.Must(t, os.WriteFile(path, nil, 0o600))
	}
}
