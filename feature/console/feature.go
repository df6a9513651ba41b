package console

import (
	"time"

	"github.com/underlay/underlay/feature"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/rest"
)

// peerPins implements pinAPI with a running peer and its IPFS node.
type peerPins struct {
	peer.API
	nodeBlocks
}

// Open returns the console of a peer.
func Open(p *peer.Peer, o Options) (*Console, error) {
	node := nodeBlocks{node: p.Node(), pinset: p.Pinset()}
	return New(Sources{
		Options:    o,
		Pins:       peerPins{p.API(), node},
		KindOf:     p.Pinset().Resources.KindOf,
		Contents:   newContentIndex(node.Describe, p).Describe,
		Unfinished: newPendingLister(p, p).List,
		Add:        rest.NewAdder(p.API()).Add,
		Events:     p.Events(),
		Outages:    link.NewSurvey(p, "/node/outages", time.Second, p.Outages).Collect,
		Audit:      p.Audit(),
	}), nil
}

// Feature describes the console to the daemon.
func (c *Console) Feature() feature.Feature {
	return feature.Feature{Routes: append(accessRows(), c.routes...), Path: Root, Handler: c}
}
