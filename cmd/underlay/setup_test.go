package main

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

// setUpHost is a host that only init and join configure. Its own file has just its ports.
type setUpHost struct {
	t    *testing.T
	conf config.Config // for its addresses
	file string
}

func newSetUpHost(t *testing.T, c config.Config) setUpHost {
	return setUpHost{t, c, testkit.TempFile(t, "underlay.yaml", fmt.Sprintf(`name: %s
data_dir: %s
gateway.listen: %s
api: {listen: %q, rest_listen: ""}
storage.max: 1GB
psa.listen: ""
s3.listen: ""
cluster.listen: %s
ipfs: {Addresses: {Swarm: [/ip4/127.0.0.1/tcp/0]}}
`, c.Name, filepath.Join(t.TempDir(), "data"), c.Gateway.Listen, c.API.Listen, c.Cluster.Listen))}
}

func (h setUpHost) lookup(name string) (string, bool) {
	value, ok := map[string]string{config.EnvFile: h.file, "HOME": h.beside("")}[name]
	return value, ok
}

// try runs a command on the host, and returns its output.
func (h setUpHost) try(stdin string, args ...string) (string, bool) {
	var out bytes.Buffer
	code := run(h.t.Context(), args, environment{stdin: strings.NewReader(stdin), stdout: &out,
		stderr: &out, lookup: h.lookup})
	return out.String(), code == 0
}

func (h setUpHost) run(stdin string, args ...string) string {
	h.t.Helper()
	out, ok := h.try(stdin, args...)
	if !ok {
		h.t.Fatalf("%q fails on %s: %s", args, h.conf.Name, out)
	}
	return out
}

func (h setUpHost) beside(name string) string { return filepath.Join(filepath.Dir(h.file), name) }

func (h setUpHost) settings() config.Config {
	conf, err := config.Load(config.LoadOptions{File: h.file})
	testkit.Must(h.t, err)
	return conf
}

// start runs the peer with the host's files, and returns the function that stops it.
func (h setUpHost) start() (stop func()) {
	logger := slog.New(slog.NewTextHandler(testWriter{h.t, h.conf.Name}, nil))
	pr := &process{environment: environment{fatal: failAt(h.t), lookup: h.lookup}, logger: logger,
		settings: newSettings(h.settings(), nil, logger)}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := pr.serve(ctx); err != nil {
			h.t.Errorf("serve: %v", err)
		}
	}()
	stop = func() { cancel(); <-ended }
	h.t.Cleanup(stop)
	return stop
}

// await waits until the output of a command has a text as often as wanted.
func (h setUpHost) await(times int, text string, args ...string) {
	h.t.Helper()
	event := fmt.Sprintf("%q shows %d times %s on %s", args, times, text, h.conf.Name)
	testkit.Eventually(h.t, 2*time.Minute, event, func() bool {
		out, _ := h.try("", args...)
		return strings.Count(out, text) == times
	})
}

func TestOneHostGrowsToThreeAndLosesItsDisk(t *testing.T) {
	t.Parallel()
	var hosts []setUpHost
	for _, c := range threeConfigs(t) {
		hosts = append(hosts, newSetUpHost(t, c))
	}
	first := hosts[0]
	first.run("n\n", "init", "--cluster-heartbeat=200ms")
	stop := first.start()
	first.await(1, `"healthy":true`, "health", "--json")
	cid := strings.TrimSpace(first.run("kept", "add", "--quiet", "-"))
	first.run("", "secret", "rotate")
	secret := filepath.Join(first.settings().DataDir, "cluster", "secret")
	for _, h := range hosts[1:] {
		h.run(first.run("", "peers", "invite", h.conf.Cluster.Listen), "join")
		h.start()
	}
	first.await(3, `"voter":true`, "status", "--json")
	testkit.WriteFile(t, first.beside("secret"), testkit.ReadFile(t, secret)) // as the manual says
	hosts[1].await(1, "1 held", "status")

	stop()
	testkit.Must(t, os.RemoveAll(first.settings().DataDir))
	first.start()
	first.await(1, cid, "pin", "ls", "--quiet")
	for path, want := range map[string]int{cid: http.StatusOK, testkit.BlockCID("x"): http.StatusForbidden} {
		url := "http://" + hosts[2].conf.Gateway.Listen + "/ipfs/" + path
		if got, err := statusOf(t.Context(), http.DefaultClient, url); got != want {
			t.Errorf("%s has the status %d, want %d: %v", url, got, want, err)
		}
	}
}

// With bootstrap_expect -1 on too many hosts, the cluster would never form.
func TestNoFurtherHostBeforeTheClusterHasFormed(t *testing.T) {
	t.Parallel()
	c := threeConfigs(t)[0]
	h := newSetUpHost(t, c)
	h.run("n\n", "init", "--peers", strings.Join(c.Cluster.Peers, ","))
	h.start()
	h.await(1, `"reason"`, "health", "--json")
	out, ok := h.try("", "peers", "invite", testkit.FreeAddr(t))
	if ok || !strings.Contains(out, "in no cluster yet") {
		t.Errorf("a fourth host is invited: %s", out)
	}
	h.run("", "peers", "invite", c.Cluster.Peers[1])
}
