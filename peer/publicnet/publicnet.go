// Package publicnet keeps a cluster in the public IPFS network, makes its content known there, and
// checks that outside nodes can fetch it.
//
// Promise: members do not count as the public network. Every count, saved address and confirmation
// in this package is about outside nodes.
//
// In a private network with its own DHT, the package only announces, and members count too.
//
// join.go finds outside nodes. announcers.go decides which members announce a pin. announce.go
// announces new content, and review.go the content that was missed; kubo repeats all of it daily.
// check.go looks for content as an outside node would, and selfcheck.go does so regularly.
package publicnet

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
)

// Options are all required.
type Options struct {
	Public  bool // the node joins the public network
	Node    *core.IpfsNode
	Pins    *ipfs.LocalPins
	Values  records.State
	Members link.Members
	Names   Names
	Logger  *slog.Logger

	NoSelfChecks bool // the node needs no open port, so a failed check would be no fault

	Alive  func(peer.ID) bool                       // reports whether a member is reachable
	Stores func(context.Context) ([]peer.ID, error) // lists the members that hold the files
	// Holders lists the members that hold a pin. It lists none if the pin is private or gone.
	Holders func(context.Context, cid.Cid) ([]peer.ID, error)
	// Trees returns the roots of the trees of files on this peer, each by a lasting ID.
	Trees func() map[string]cid.Cid
	// Site returns the published name with a label or host name.
	Site func(ctx context.Context, address string) (api.Name, error)
}

// Names are the IPNS names of the cluster.
type Names interface {
	// Published lists the published names.
	Published(context.Context) ([]ipns.Name, error)
	// Target returns the current target of a name. The revision is 0 for other names.
	Target(context.Context, ipns.Name) (to path.Path, revision uint64, err error)
}

// Service is one member's part in the public network. Any goroutine may use it.
type Service struct {
	o        Options
	strategy strategy
	absences absences

	urgent, backlog *jobQueue
	overdue         atomic.Int64
	announcedMethod *link.Method[pinRequest, *api.Announcement]

	checks      chan struct{} // has a token for each running check
	selfCheck   atomic.Pointer[api.SelfCheck]
	lastInbound atomic.Int64 // Unix time of the latest connection from an outside node
}

// strategy is the content that the node's settings want announced.
type strategy struct {
	roots, descendants bool // of pins
	files              bool
	unpinned           bool
	all                bool // kubo announces each block that it stores
	reprovides         bool // announcements are renewed, and this package can observe that
}

// strategyOf reads the settings. Kubo too reads them only at its start.
func strategyOf(conf *kuboconfig.Config, hasDHT bool) strategy {
	if !conf.Provide.Enabled.WithDefault(kuboconfig.DefaultProvideEnabled) {
		return strategy{}
	}
	flags := kuboconfig.MustParseProvideStrategy(
		conf.Provide.Strategy.WithDefault(kuboconfig.DefaultProvideStrategy))
	all := flags&kuboconfig.ProvideStrategyAll != 0
	interval := conf.Provide.DHT.Interval.WithDefault(kuboconfig.DefaultProvideDHTInterval)
	s := strategy{
		descendants: all || flags&kuboconfig.ProvideStrategyPinned != 0,
		files:       all || flags&kuboconfig.ProvideStrategyMFS != 0,
		all:         all,
		reprovides:  hasDHT && interval > 0,
	}
	s.roots = s.descendants || flags&kuboconfig.ProvideStrategyRoots != 0
	s.unpinned = s.descendants && s.files && !all
	return s
}

// inPrivate returns the strategy for a private network. There kubo announces blocks, and this
// package announces pins and files, because a peer uses neither kubo's pinner nor its files.
func (s strategy) inPrivate() strategy {
	if s.all {
		return strategy{}
	}
	s.unpinned = false
	return s
}

// New returns a service, whose work runs in Serve.
func New(o Options) (*Service, error) {
	s := &Service{o: o, checks: make(chan struct{}, 2), urgent: newJobQueue(), backlog: newJobQueue()}
	conf, err := o.Node.Repo.Config()
	if err != nil {
		return nil, fmt.Errorf("read IPFS configuration: %w", err)
	}
	s.strategy = strategyOf(conf, o.Node.DHT != nil)
	if !o.Public {
		s.strategy = s.strategy.inPrivate()
	}
	s.announcedMethod = link.NewMethod(o.Members, "/node/announced", link.CallTimeout, s.announcement)
	return s, nil
}

// HasWork reports whether Serve and Pinned are needed.
func (s *Service) HasWork() bool { return s.o.Public || s.strategy != strategy{} }

// Serve runs until ctx ends. It dials outside nodes immediately. Announcements wait until ready is
// closed, when this peer knows the members and the pins.
func (s *Service) Serve(ctx context.Context, ready <-chan struct{}) {
	var running sync.WaitGroup
	defer running.Wait()
	if s.o.Public {
		defer s.watchInbound()()
		running.Go(func() { s.stayJoined(ctx) })
	}
	select {
	case <-ready:
	case <-ctx.Done():
		return
	}
	absent := make(chan struct{}, 1)
	running.Go(func() { s.watch(ctx, absent) })
	running.Go(func() { s.serveQueues(ctx) })
	if s.strategy.reprovides {
		running.Go(func() { s.serveReviews(ctx, absent) })
	}
	if s.strategy.reprovides && s.o.Public {
		running.Go(func() { s.serveSelfChecks(ctx) })
	}
}

// Health returns this member's state in the public network. It reads only memory.
func (s *Service) Health() api.PublicVitals {
	v := api.PublicVitals{Waiting: s.urgent.len() + s.backlog.len(), Overdue: int(s.overdue.Load()),
		Check: s.selfCheck.Load()}
	if known, connected := outsideNodes(s.o.Node); connected > 0 {
		v.Known = len(known) // the table keeps unreachable nodes for minutes
	}
	return v
}
