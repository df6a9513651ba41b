package main

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/discover"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/genesis"
	"github.com/underlay/underlay/peer/members"
)

func openPeer(ctx context.Context, conf config.Config, env environment,
	logger *slog.Logger) (*peer.Peer, error) {
	found, err := openSources(ctx, conf)
	if err != nil {
		return nil, err
	}
	o := peerOptions(conf, found, env, logger)
	if o.Sites, err = siteOptions(conf.Gateway, env.live); err != nil {
		return nil, wrongSettings(err)
	}
	p, err := peer.Open(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("open peer: %w", err)
	}
	env.figures.Watch(p)
	return p, nil
}

// sources tell a peer about the other members, and about the first ones of a new cluster.
type sources struct {
	places   members.Places
	record   *genesis.Record
	machines members.Machines // nil: unknown
}

// openSources opens the sources in the settings.
func openSources(ctx context.Context, conf config.Config) (s sources, err error) {
	var cloud *aws.Cloud
	c := conf.Cluster
	if conf.Cloud == "ec2" || needsAWS(c) {
		if cloud, err = aws.Open(ctx); err != nil {
			return s, err
		}
		if c.Slot != "" {
			s.machines = cloud
		}
	}
	if name, ok := strings.CutPrefix(c.Genesis, "ssm:"); ok {
		s.record = genesis.NewRecord(cloud.Parameter(name))
	}
	if len(c.Peers) > 0 {
		if s.places, err = discover.Parse(c.Peers, discover.Kinds(cloud)); err != nil {
			return s, fmt.Errorf("cluster.peers: %w", err)
		}
	}
	return s, nil
}

func needsAWS(c config.Cluster) bool {
	for _, p := range c.Peers {
		if discover.KindOf(p) == "ec2" {
			return true
		}
	}
	return c.Genesis != ""
}
