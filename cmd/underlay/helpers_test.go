package main

import (
	"context"
	"log/slog"
	"testing"

	"github.com/underlay/underlay/config"
)

// serveOne runs one peer until the test ends.
func serveOne(t *testing.T, edit func(*config.Config)) config.Config {
	t.Helper()
	conf := threeConfigs(t)[0]
	conf.Cluster.Peers = nil
	edit(&conf)
	serveUntilCleanup(t, conf, nil)
	return conf
}

// openDaemon runs one peer until the test ends, and returns it once its features are open.
func openDaemon(t *testing.T, edits ...func(*config.Config)) *daemon {
	t.Helper()
	conf := threeConfigs(t)[0]
	conf.Cluster.Peers = nil
	for _, edit := range edits {
		edit(&conf)
	}
	opened := make(chan *daemon, 1)
	ended := serveUntilCleanup(t, conf, func(d *daemon) { opened <- d })
	select {
	case d := <-opened:
		return d
	case <-ended:
		t.Fatal("the peer did not open")
		return nil
	}
}

// serveUntilCleanup runs a peer until the test ends. The channel is closed when the peer has ended.
func serveUntilCleanup(t *testing.T, conf config.Config, opened func(*daemon)) <-chan struct{} {
	logger := slog.New(slog.NewTextHandler(testWriter{t, conf.Name}, nil))
	pr := &process{environment: environment{fatal: failAt(t)}, logger: logger,
		settings: newSettings(conf, nil, logger), onOpen: opened}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := pr.serve(ctx); err != nil {
			t.Errorf("serve: %v", err)
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return ended
}
