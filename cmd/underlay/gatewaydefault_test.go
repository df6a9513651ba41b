package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/test/testkit"
)

// The gateway defaults to loopback whatever the data directory has, and a start leaves the marker
// that keeps it there after a rollback.
func TestDefaultGatewayAddress(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"new":      {},
		"unmarked": {"data/cluster/log/meta": "", "data/ipfs/underlay-pins/LOCK": ""},
		"marked":   {"data/cluster/log/meta": "", "data/gateway-is-local": ""},
	} {
		data := filepath.Join(testkit.TempTree(t, files), "data")
		cmd := &cobra.Command{}
		load := withConfig(cmd, environment{})
		testkit.Must(t, cmd.ParseFlags([]string{"--data-dir", data}))
		conf, err := load()
		testkit.Must(t, err)
		if conf.Gateway.Listen != "127.0.0.1:8080" {
			t.Errorf("%s: the gateway is on %s", name, conf.Gateway.Listen)
		}
		testkit.Must(t, markGatewayLocal(data, slog.New(slog.DiscardHandler)))
		if _, err := os.Stat(filepath.Join(data, "gateway-is-local")); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// A marker that cannot be written stops only a new peer. One with data starts, and warns.
func TestGatewayMarkerCannotBeWritten(t *testing.T) {
	for file, starts := range map[string]bool{"data/cluster/log/meta": true, "data/other": false} {
		data := filepath.Join(testkit.TempTree(t, map[string]string{file: ""}), "data")
		undo := testkit.MakeReadOnly(t, data)
		var log strings.Builder
		err := markGatewayLocal(data, slog.New(slog.NewTextHandler(&log, nil)))
		undo()
		if (err == nil) != starts || strings.Contains(log.String(), "gateway.listen") != starts {
			t.Errorf("with %s: got the error %v and the log %q", file, err, log.String())
		}
	}
}
