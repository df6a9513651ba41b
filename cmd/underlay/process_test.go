package main

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// A clean stop succeeds with a warning if the collector of traces is unreachable.
func TestStopWithoutTraceCollector(t *testing.T) {
	if os.Getenv("OTEL_TRACES_EXPORTER") == "" { // traces and logs belong to the whole process
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "OTEL_TRACES_EXPORTER=otlp", "OTEL_BSP_SCHEDULE_DELAY=600000",
			"OTEL_EXPORTER_OTLP_ENDPOINT=http://"+stuckCollector(t))
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	conf, home := threeConfigs(t)[0], t.TempDir()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var log logBuffer
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, []string{"daemon", "--public-network=false", "--data-dir", conf.DataDir,
			"--gateway-listen", conf.Gateway.Listen, "--api-listen", conf.API.Listen,
			"--api-rest-listen=", "--psa-listen=", "--cluster-listen", conf.Cluster.Listen,
			"--ipfs", `Addresses.Swarm=["/ip4/127.0.0.1/tcp/0"]`,
		}, environment{stdout: &log, stderr: &log, fatal: failAt(t),
			lookup: func(name string) (string, bool) {
				value, ok := map[string]string{"HOME": home, "XDG_RUNTIME_DIR": home}[name]
				return value, ok
			}})
	}()
	itest.Eventually(t, time.Minute, func() error {
		if len(code) > 0 {
			t.Fatalf("the peer has ended:\n%s", &log)
		}
		return checkHealth(ctx, http.DefaultClient, "http://"+conf.API.Listen)
	})
	stop()
	if got := <-code; got != 0 || !strings.Contains(log.String(), "could not export traces") {
		t.Errorf("exit code %d, want 0 with a warning:\n%s", got, &log)
	}
}

// stuckCollector returns an address that accepts connections and never responds.
func stuckCollector(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}
