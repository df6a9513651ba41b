package compat

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/monitor/pubsubmon"
	pubsub "github.com/libp2p/go-libp2p-pubsub"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/pause"
	"github.com/underlay/underlay/peer/members"
)

// gossipInterval is the pause between checks for such members, and between metrics.
const gossipInterval = 2 * time.Second

// Gossip publishes this peer's metrics while a member needs them, until ctx ends. The greetings of
// such members have no room. They learn it by gossip, and give no pins to a silent member.
func Gossip(ctx context.Context, h host.Host, others *members.Others, logger *slog.Logger) error {
	for pause.For(ctx, gossipInterval) {
		if !needsGossip(ctx, others) {
			continue
		}
		if err := gossip(ctx, h, others); err != nil && ctx.Err() == nil {
			logger.Warn("cannot send metrics to members of an earlier release", "error", err)
		}
	}
	return nil
}

func needsGossip(ctx context.Context, others *members.Others) bool {
	room := others.Room(ctx)
	return slices.ContainsFunc(others.Alive(ctx), func(id peer.ID) bool {
		_, reported := room[id]
		return !reported && others.Connected(id)
	})
}

// gossip returns when no member needs it any more.
func gossip(ctx context.Context, h host.Host, others *members.Others) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	topics, err := pubsub.NewGossipSub(ctx, h, pubsub.WithFloodPublish(true))
	if err != nil {
		return fmt.Errorf("start gossip: %w", err)
	}
	conf := &pubsubmon.Config{}
	if err := conf.Default(); err != nil {
		return fmt.Errorf("configure gossip: %w", err)
	}
	monitor, err := pubsubmon.New(ctx, conf, topics, nil)
	if err != nil {
		return fmt.Errorf("start gossip: %w", err)
	}
	defer func() { _ = monitor.Shutdown(context.Background()) }() // it has no error to return
	for more := true; more; more = pause.For(ctx, gossipInterval) && needsGossip(ctx, others) {
		for _, metric := range others.OwnMetrics(ctx) {
			if err := monitor.PublishMetric(ctx, metric); err != nil {
				return fmt.Errorf("publish metric %s: %w", metric.Name, err)
			}
		}
	}
	return nil
}
