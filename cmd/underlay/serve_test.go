package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"mime/multipart"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// leftovers are goroutines of the embedded libraries that last as long as the process.
func leftovers() []goleak.Option {
	return []goleak.Option{
		goleak.IgnoreCurrent(),

		goleak.IgnoreAnyFunction("go.opencensus.io/stats/view.(*worker).start"),
		goleak.IgnoreAnyFunction("github.com/libp2p/go-flow-metrics.(*sweeper).run"),
		// Kubo does not close its provider query manager.
		goleak.IgnoreAnyFunction(
			"github.com/ipfs/boxo/routing/providerquerymanager.(*ProviderQueryManager).run"),
		goleak.IgnoreAnyFunction(
			"github.com/ipfs/boxo/routing/providerquerymanager.(*ProviderQueryManager).findProviderWorker"),
		goleak.IgnoreAnyFunction("github.com/gammazero/chanqueue.(*ChanQueue[...]).bufferData"),
	}
}

// Three peers in one process form a cluster and serve each other's content. They stop in time and
// leave no goroutine behind.
func TestThreePeersInOneProcess(t *testing.T) {
	defer goleak.VerifyNone(t, leftovers()...)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	confs := threeConfigs(t)
	ended := make(chan error, len(confs))
	for _, conf := range confs {
		logger := slog.New(slog.NewTextHandler(testWriter{t, conf.Name}, nil))
		go func() { ended <- serve(ctx, conf, logger, environment{fatal: failAt(t)}) }()
	}
	for _, conf := range confs {
		itest.Eventually(t, time.Minute, func() error {
			return checkHealth(ctx, http.DefaultClient, "http://"+conf.API.RESTListen)
		})
	}

	cid := addFile(t, "http://"+confs[0].API.Listen, "hello from the first peer")
	itest.Eventually(t, 10*time.Second, func() error {
		return expectBody("http://"+confs[2].Gateway.Listen+"/ipfs/"+cid, "hello from the first peer")
	})

	began := time.Now()
	cancel()
	for range confs {
		select {
		case err := <-ended:
			if err != nil {
				t.Errorf("serve: %v", err)
			}
		case <-time.After(confs[0].ShutdownTimeout):
			t.Fatal("a peer did not stop in time")
		}
	}
	t.Logf("three peers stopped in %s", time.Since(began))
	http.DefaultClient.CloseIdleConnections()
}

// With a port in use, serve returns an error and closes the other listeners.
func TestServeFailsCleanly(t *testing.T) {
	defer goleak.VerifyNone(t, leftovers()...)
	conf := threeConfigs(t)[0]
	taken, err := net.Listen("tcp", conf.API.RESTListen)
	testkit.Must(t, err)
	defer taken.Close()
	err = serve(context.Background(), conf, slog.New(slog.DiscardHandler),
		environment{fatal: failAt(t)})
	if err == nil || !strings.Contains(err.Error(), "api.rest_listen") {
		t.Errorf("error %v does not name the setting", err)
	}
	free, err := net.Listen("tcp", conf.Gateway.Listen)
	if err != nil {
		t.Fatalf("the gateway's port is still in use: %v", err)
	}
	free.Close()
}

// With the cluster port in use, serve fails after the node's start, and releases everything too.
func TestServeFailsCleanlyAfterTheNodeHasStarted(t *testing.T) {
	conf := threeConfigs(t)[0]
	taken, err := net.Listen("tcp", conf.Cluster.Listen)
	testkit.Must(t, err)
	defer taken.Close()
	err = serve(context.Background(), conf, slog.New(slog.DiscardHandler),
		environment{fatal: failAt(t)})
	if err == nil || !strings.Contains(err.Error(), conf.Cluster.Listen) {
		t.Errorf("error %v does not name the address", err)
	}
	taken.Close()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() {
		ended <- serve(ctx, conf, slog.New(slog.DiscardHandler), environment{fatal: failAt(t)})
	}()
	_, port, _ := net.SplitHostPort(conf.Cluster.Listen)
	// Serve would not listen if the directory, the repository or a port were still in use.
	itest.Eventually(t, 20*time.Second, func() error {
		conn, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", port))
		if err == nil {
			conn.Close()
		}
		return err
	})
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

func threeConfigs(t *testing.T) []config.Config {
	t.Helper()
	var confs []config.Config
	var members []string
	for n := range 3 {
		conf := config.Default(nil)
		conf.Name = fmt.Sprint("peer", n+1)
		conf.DataDir = t.TempDir()
		conf.PublicNetwork = false
		conf.Storage.Max = devStorageMax
		conf.Gateway.Listen, conf.API.Listen, conf.API.RESTListen, conf.PSA.Listen = testkit.FreeAddr(t),
			testkit.FreeAddr(t), testkit.FreeAddr(t), testkit.FreeAddr(t)
		conf.Cluster.Listen = testkit.FreeAddr(t)
		conf.Cluster.Secret = config.Secret(strings.Repeat("5e", 32))
		conf.IPFS = config.KuboSettings{
			"Addresses": map[string]any{"Swarm": []any{"/ip4/127.0.0.1/tcp/0"}}}
		members = append(members, conf.Cluster.Listen)
		confs = append(confs, conf)
	}
	for n := range confs {
		confs[n].Cluster.Peers = members
	}
	return confs
}

func addFile(t *testing.T, api, content string) string {
	t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreateFormFile("file", "hello")
	testkit.Must(t, err)
	fmt.Fprint(part, content)
	form.Close()
	resp, err := http.Post(api+"/api/v0/add?quieter=true&cid-version=1",
		form.FormDataContentType(), &body)
	testkit.Must(t, err)
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("add: %s %s %v", resp.Status, answer, err)
	}
	_, rest, _ := strings.Cut(string(answer), `"Hash":"`)
	cid, _, _ := strings.Cut(rest, `"`)
	return cid
}

func expectBody(url, want string) error {
	resp, err := http.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err == nil && string(got) != want {
		err = fmt.Errorf("%s: %s: %q", url, resp.Status, got)
	}
	return err
}

func failAt(t *testing.T) func(error) { return func(err error) { t.Errorf("fatal: %v", err) } }

// testWriter sends a peer's log to the test's.
type testWriter struct {
	t    *testing.T
	name string
}

func (w testWriter) Write(line []byte) (int, error) {
	w.t.Logf("%s: %s", w.name, bytes.TrimSpace(line))
	return len(line), nil
}

// serve runs a peer with fixed settings in this process.
func serve(ctx context.Context, conf config.Config, logger *slog.Logger, env environment) error {
	pr := &process{environment: env, logger: logger, settings: newSettings(conf, nil, logger)}
	return pr.serve(ctx)
}
