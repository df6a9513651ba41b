// Package peertest runs a real peer that is alone in its cluster, for the tests of features.
package peertest

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/testkit"
)

// Start returns a ready peer, which ends with the test. It runs no leader tasks. edit, unless nil,
// changes its options.
func Start(t testing.TB, edit func(*peer.Options)) *peer.Peer {
	t.Helper()
	o := peer.Options{
		Dir: t.TempDir(), Name: "alone", Listen: "127.0.0.1:0", ReplicationMin: -1, ReplicationMax: -1,
		Tuning: peer.Tuning{AckReplicas: 1, AckTimeout: time.Minute}, Heartbeat: 200 * time.Millisecond,
		PinWorkers: 2, CloseTimeout: time.Minute, Logger: slog.New(slog.DiscardHandler),
		ConfigureIPFS: func(conf *kuboconfig.Config) error {
			conf.Addresses.Swarm = []string{"/ip4/127.0.0.1/tcp/0"}
			return nil
		},
	}
	if edit != nil {
		edit(&o)
	}
	p, err := peer.Open(context.Background(), o)
	if err != nil {
		t.Fatalf("open peer: %v", err)
	}
	served := make(chan error, 1)
	go func() { served <- p.Serve(t.Context()) }()
	t.Cleanup(func() {
		ended := <-served
		if err := errors.Join(ended, p.Close()); err != nil {
			t.Errorf("stop peer: %v", err)
		}
	})
	testkit.Eventually(t, time.Minute, "the peer is ready", func() bool { return p.Ready() == nil })
	return p
}

// AddTree stores a root with one leaf on the peer's node, without a pin. Each name gives another
// tree.
func AddTree(t testing.TB, p *peer.Peer, name string) (root, leaf *merkledag.ProtoNode) {
	t.Helper()
	root = merkledag.NodeWithData([]byte(name))
	leaf = merkledag.NodeWithData([]byte(name + " leaf"))
	if err := root.AddNodeLink("leaf", leaf); err != nil {
		t.Fatal(err)
	}
	if err := p.Node().DAG.AddMany(t.Context(), []ipld.Node{root, leaf}); err != nil {
		t.Fatalf("store blocks: %v", err)
	}
	return root, leaf
}
