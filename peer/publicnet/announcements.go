package publicnet

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p-kad-dht/amino"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
)

// This file shows whether the public network finds the cluster's content.
//
// Promise: the time of an announcement is when a record was sent to a public node. Pins missed by
// kubo's provider are announced again. Not promised: that the receivers keep a record. Check tests
// that.

const (
	firstReview = time.Minute
	reviewEvery = 30 * time.Minute
	// dueAfter is the age at which an announcement is late. It leaves half a day to act.
	dueAfter    = amino.DefaultProvideValidity - 12*time.Hour
	forgetAfter = 7 * 24 * time.Hour
)

// MonitorOptions are all required.
type MonitorOptions struct {
	Public  bool // the node joins the public network
	Node    *core.IpfsNode
	Pins    *ipfs.LocalPins
	Members link.Members
	Mine    func(cid.Cid) bool // reports whether this member announces a pin
	// Name returns the published name with a label or host name.
	Name   func(ctx context.Context, address string) (wire.Name, error)
	Logger *slog.Logger
}

// Monitor tracks and checks one member's announcements. Any goroutine may use it.
type Monitor struct {
	o         MonitorOptions
	checks    chan struct{} // has a token for each running check
	overdue   atomic.Int64
	announced *link.Question[aboutPin, *wire.Announcement]
}

type aboutPin struct {
	Cid api.Cid `json:"cid"`
}

// NewMonitor returns a monitor, whose reviews run in Serve.
func NewMonitor(o MonitorOptions) *Monitor {
	f := &Monitor{o: o, checks: make(chan struct{}, 2)}
	f.announced = link.NewQuestion(o.Members, "/node/announced", link.QuestionTimeout, f.announcement)
	return f
}

// watched reports whether the node announces its pins regularly, in a way that it can observe.
func (m *Monitor) watched() bool {
	conf, err := m.o.Node.Repo.Config()
	return err == nil && m.o.Public && conf.Provide.Enabled.WithDefault(true) &&
		conf.Provide.DHT.Interval.WithDefault(time.Hour) > 0 &&
		conf.Provide.Strategy.WithDefault("") != "mfs" && m.o.Node.DHT != nil &&
		!conf.Routing.AcceleratedDHTClient.WithDefault(kuboconfig.DefaultAcceleratedDHTClient)
}

// Announcements returns the last announcement of a pin by each member that makes them.
func (m *Monitor) Announcements(ctx context.Context, c api.Cid) ([]*wire.Announcement, error) {
	answers, err := m.announced.All(ctx, aboutPin{c})
	if err != nil {
		return nil, err
	}
	all := []*wire.Announcement{}
	for _, a := range answers {
		if a.Err != nil {
			a.Value = &wire.Announcement{Error: a.Err.Error()}
		}
		if a.Value != nil {
			a.Value.Peer = a.ID.String()
			a.Value.PeerName = a.Name
			all = append(all, a.Value)
		}
	}
	return all, nil
}

// announcement returns this member's last announcement of a pin, or nil if there is none and
// announcing it is not this member's task.
func (m *Monitor) announcement(ctx context.Context, pin aboutPin) (*wire.Announcement, error) {
	c := pin.Cid.Cid
	at, err := ipfs.LastAnnounced(ctx, m.o.Node, c)
	switch {
	case err != nil:
		return nil, err
	case !at.IsZero():
		return &wire.Announcement{At: at, Until: at.Add(amino.DefaultProvideValidity)}, nil
	case m.watched() && m.o.Mine(c):
		return &wire.Announcement{}, nil
	}
	return nil, nil
}

// Overdue returns the number of pins whose announcement was late in the last two reviews.
func (m *Monitor) Overdue() int64 { return m.overdue.Load() }

// Serve reviews the announcements until ctx ends.
func (m *Monitor) Serve(ctx context.Context) error {
	late := cid.NewSet()
	forgotten := time.Time{}
	for wait := firstReview; m.watched() && syncs.Sleep(ctx, wait); wait = reviewEvery {
		var err error
		late, err = m.review(ctx, late)
		if err == nil && time.Since(forgotten) > dueAfter {
			forgotten = time.Now()
			err = ipfs.ForgetAnnounced(ctx, m.o.Node, time.Now().Add(-forgetAfter))
		}
		if err != nil && ctx.Err() == nil {
			m.o.Logger.Warn("cannot review the announcements of pins", "error", err)
		}
	}
	return nil
}

// review announces the late pins again, and returns them. They include pins added in a burst, and
// pins that a removed member used to announce.
func (m *Monitor) review(ctx context.Context, before *cid.Set) (late *cid.Set, err error) {
	late = cid.NewSet()
	overdue := int64(0)
	err = m.o.Pins.Each(ctx, func(c cid.Cid, _ api.IPFSPinStatus) error {
		at, err := ipfs.LastAnnounced(ctx, m.o.Node, c)
		if err != nil || time.Since(at) < dueAfter || !m.o.Mine(c) {
			return err
		}
		late.Add(c)
		if before.Has(c) {
			overdue++
		}
		return m.o.Node.Provider.StartProviding(true, c.Hash())
	})
	m.overdue.Store(overdue)
	return late, err
}
