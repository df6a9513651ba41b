package mover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
)

const (
	mib = 1 << 20
	// The simulated members report every reportEvery, and fetch fetchRate bytes per second.
	reportEvery = 2 * time.Second
	fetchRate   = 200 * mib
	lostAfter   = 30 * time.Second
)

// world is a simulated cluster with its own clock.
type world struct {
	t        *testing.T
	rand     *rand.Rand
	now      time.Time
	hosts    []*host
	joined   int
	pins     []pinset.Entry // sorted by CID
	contents map[clusterapi.Cid]content
	index    uint64
	policy   ClusterState
	commits  int
	reads    int    // calls of Entries
	fetching bool   // a host may be missing a pin
	meddle   func() // runs before each commit of a mover, unless nil
	onRound  func() // runs when a round begins, unless nil
	failing  bool   // some commits fail, or hide their outcome
}

func newWorld(t *testing.T, seed uint64, copies int) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0),
		contents: make(map[clusterapi.Cid]content), policy: ClusterState{Pace: replication.DefaultPace()}}
	w.setCopies(copies, copies)
	return w
}

func (w *world) newMover() *Mover { return New(w, slog.New(slog.DiscardHandler)) }

func (w *world) setCopies(low, high int) {
	w.policy.Rules = replication.Rules{Default: replication.Copies{Min: low, Max: high}, Agreed: true}
	w.policy.Revision++
}

func (w *world) join(zone string, size uint64) *host {
	w.joined++
	h := newHost(peer.ID(fmt.Sprint("host ", w.joined)), zone, size)
	w.hosts = append(w.hosts, h)
	h.sendReport(w.now)
	w.fetching = true
	return h
}

func (w *world) remove(h *host) {
	w.hosts = slices.DeleteFunc(w.hosts, func(other *host) bool { return other == h })
}

func (w *world) host(id peer.ID) *host {
	for _, h := range w.hosts {
		if h.id == id {
			return h
		}
	}
	return nil
}

func (w *world) holds(h *host, c clusterapi.Cid) bool { return h != nil && h.whole[c] }

// realCopies counts the listed hosts that have a pin, whether they run or not.
func (w *world) realCopies(pin clusterapi.Pin) (n int) {
	for _, h := range w.hosts {
		if !pin.IsRemotePin(h.id) && w.holds(h, pin.Cid) {
			n++
		}
	}
	return n
}

// upload stores a pin that shares no blocks, and reports whether it is acknowledged. told is the
// size that the pinset gets.
func (w *world) upload(via *host, size, transfers uint64) bool {
	return w.store(via, content{{size}}, transfers, pinset.Entry{}).Cid.Defined()
}

// store stores a pin as a request through a host would. It is a version of previous, unless that is
// the zero entry. The result is the zero entry if the request is refused.
func (w *world) store(via *host, parts content, transfers uint64,
	previous pinset.Entry) pinset.Entry {
	sum, err := multihash.Sum(fmt.Append(nil, w.rand.Uint64()), multihash.SHA2_256, -1)
	if err != nil {
		w.t.Fatal(err)
	}
	c := clusterapi.NewCid(cid.NewCidV1(cid.DagProtobuf, sum))
	claim := pinset.Claim{Pin: clusterapi.PinCid(c), Copies: pinset.DefaultCopies}
	w.policy.Rules.Default.SetIn(&claim.Pin.PinOptions)
	e := pinset.Entry{Cid: c, Layout: pinset.Layout{Bytes: transfers}}.With(claim)
	request := placement.Write{Need: e.Pin.ReplicationFactorMin, Receiver: via.id}
	if previous.Cid.Defined() {
		e.Family = placement.PinOf(previous).Key
		request.Receiver, request.Prefer = "", previous.Pin.Allocations
	}
	if !e.Pin.IsPinEverywhere() && !w.choose(&e, request, parts) {
		return pinset.Entry{}
	}
	var holders []*host
	for _, h := range w.hosts {
		if !e.Pin.IsRemotePin(h.id) && h.up && h.freeSpace() >= h.missingBytes(parts) {
			holders = append(holders, h)
		}
	}
	if len(holders) < max(1, e.Pin.ReplicationFactorMin) {
		return pinset.Entry{}
	}
	for _, h := range holders {
		h.report.Reserved += min(transfers, h.fetch(c, parts, parts.size()))
	}
	w.contents[c] = parts
	w.index++
	e.Revision = w.index
	i, _ := w.find(c)
	w.pins = slices.Insert(w.pins, i, e)
	w.fetching = true
	return e
}

// choose gives a new pin its holders, and substitutes those on which it does not fit.
func (w *world) choose(e *pinset.Entry, request placement.Write, parts content) bool {
	pin := placement.PinOf(*e)
	pin.Write = &request
	for {
		step := placement.Next(pin, w.cluster())
		if placement.CheckWrite(pin, w.cluster(), step) != nil {
			return false
		}
		pin.Holders = step.Apply(pin.Holders)
		failing := len(pin.Failing)
		for _, id := range step.Add {
			if h := w.host(id); h.freeSpace() < h.missingBytes(parts) {
				pin.Failing = append(pin.Failing, id)
			}
		}
		if len(pin.Failing) == failing {
			e.Pin.Allocations = pin.Holders
			return true
		}
	}
}

func (w *world) find(c clusterapi.Cid) (int, bool) {
	return slices.BinarySearchFunc(w.pins, c.KeyString(),
		func(e pinset.Entry, key string) int { return strings.Compare(e.Cid.KeyString(), key) })
}

func (w *world) unpin(i int) {
	for _, h := range w.hosts {
		h.discard(w.pins[i].Cid)
	}
	w.pins = slices.Delete(w.pins, i, i+1)
	w.fetching = true
}

// pass lets time pass. The hosts follow the pinset meanwhile.
func (w *world) pass(d time.Duration) {
	w.now = w.now.Add(d)
	follow := w.fetching
	w.fetching = false
	for _, h := range w.hosts {
		if h.up && follow {
			w.follow(h, uint64(d.Seconds()*fetchRate))
		}
		if h.up && w.now.Sub(h.report.ReportedAt) >= reportEvery {
			h.sendReport(w.now)
		}
	}
}

func (w *world) follow(h *host, budget uint64) {
	for _, e := range w.pins {
		c := e.Cid
		switch {
		case e.Pin.IsRemotePin(h.id):
			h.discard(c)
		case h.whole[c]:
		case !slices.ContainsFunc(w.hosts, func(o *host) bool { return o.up && w.holds(o, c) }):
		case h.missingBytes(w.contents[c]) > h.freeSpace():
			h.discard(c)
			h.full[c] = true
		default:
			got := h.fetch(c, w.contents[c], budget)
			budget -= got
			h.received += got
			w.fetching = true
		}
	}
}

func (w *world) cluster() placement.Cluster {
	c := placement.Cluster{Tolerance: placement.Tolerance}
	for _, h := range w.hosts {
		m := h.report
		m.Draining = h.draining
		if !h.up {
			m.Presence = placement.Away
		}
		c.Members = append(c.Members, m)
	}
	return c
}

func (w *world) Now() time.Time                { return w.now }
func (w *world) Barrier(context.Context) error { return nil }

func (w *world) ForgetDeparted(context.Context, []peer.ID) error {
	if w.onRound != nil {
		w.onRound()
	}
	return nil
}

func (w *world) State(context.Context) (ClusterState, error) {
	s := w.policy
	s.Cluster = w.cluster()
	s.LostAfter = lostAfter
	return s, nil
}

func (w *world) Entries(_ context.Context, after clusterapi.Cid,
	limit int) ([]pinset.Entry, error) {
	w.reads++
	first := 0
	if after.Defined() {
		var found bool
		if first, found = w.find(after); found {
			first++
		}
	}
	return slices.Clone(w.pins[first:min(len(w.pins), first+limit)]), nil
}

func (w *world) AllEverywhere() bool {
	return !slices.ContainsFunc(w.pins, func(e pinset.Entry) bool { return !e.Pin.IsPinEverywhere() })
}

var errOutcome = errors.New("the leader has changed")

func (w *world) Commit(_ context.Context, entries []pinset.Entry) (consensus.Commit, error) {
	if w.meddle != nil {
		w.meddle()
	}
	if w.failing && w.rand.IntN(20) == 0 {
		return consensus.Commit{}, errOutcome
	}
	w.index++
	w.commits++
	done := consensus.Commit{Index: w.index, Errs: make([]error, len(entries))}
	for n, e := range entries {
		i, found := w.find(e.Cid)
		if !found || w.pins[i].Revision != e.Revision {
			done.Errs[n] = consensus.ErrConflict
			continue
		}
		before, after := w.realCopies(w.pins[i].Pin), w.realCopies(e.Pin)
		if after < before && after < max(1, e.Pin.ReplicationFactorMin) {
			w.t.Fatalf("a move from %q to %q leaves %d of %d copies, with a minimum of %d",
				w.pins[i].Pin.Allocations, e.Pin.Allocations, after, before, e.Pin.ReplicationFactorMin)
		}
		e.Revision = w.index
		w.pins[i] = e
	}
	w.fetching = true
	w.pass(5 * time.Millisecond)
	if w.failing && w.rand.IntN(20) == 0 {
		return consensus.Commit{}, errOutcome
	}
	return done, nil
}

func (w *world) CheckCopies(_ context.Context, requests []CopyRequest) []CopyReply {
	if slices.ContainsFunc(requests, func(q CopyRequest) bool { return w.reply(q).Copy != Held }) {
		w.pass(copyCheckTimeout)
	}
	replies := make([]CopyReply, len(requests))
	for i, q := range requests {
		replies[i] = w.reply(q)
	}
	return replies
}

func (w *world) reply(q CopyRequest) CopyReply {
	h := w.host(q.Member)
	switch i, found := w.find(q.Cid); {
	case h == nil || !h.up:
		return CopyReply{}
	case !found || w.pins[i].Pin.IsRemotePin(h.id):
		return CopyReply{Copy: Unlisted}
	case w.holds(h, q.Cid):
		return CopyReply{Copy: Held}
	case h.full[q.Cid]:
		return CopyReply{Copy: Full}
	}
	parts := h.copies[q.Cid]
	return CopyReply{Copy: Fetching, Blocks: int((parts.size() - h.missingBytes(parts)) >> 10)}
}

func (w *world) PinSizes(_ context.Context, id peer.ID, cids []clusterapi.Cid,
	_ bool) ([]uint64, error) {
	sizes := make([]uint64, len(cids))
	for i, c := range cids {
		if w.holds(w.host(id), c) {
			sizes[i] = w.contents[c].size()
		}
	}
	return sizes, nil
}

func (w *world) MissingBytes(_ context.Context, id peer.ID,
	groups [][]clusterapi.Cid) ([]*uint64, error) {
	h := w.host(id)
	if h.failsQueries {
		return nil, errors.New("timeout")
	}
	missing := make([]*uint64, len(groups))
	for i, cids := range groups {
		var all []content
		for _, c := range cids {
			if _, pinned := w.find(c); pinned {
				all = append(all, w.contents[c])
			}
		}
		missing[i] = new(h.missingBytes(all...))
	}
	return missing, nil
}

func (w *world) StuckPins(_ context.Context, id peer.ID) ([]clusterapi.Cid, error) {
	return slices.Collect(maps.Keys(w.host(id).full)), nil
}

// step makes one step of a mover, and lets its pause pass.
func (w *world) step(m *Mover) {
	pause, err := m.Step(w.t.Context())
	if err != nil && !errors.Is(err, errOutcome) {
		w.t.Fatal(err)
	}
	w.pass(max(pause, time.Millisecond))
}

// longestQuiet is how long a mover with work may commit nothing. It waits until a member is lost,
// or until a move of lost content has stalled, and then until its next round.
const longestQuiet = max(lostAfter, stallTimeout) + blockedPause + 10*time.Second

// settle runs a mover until it has committed nothing for longestQuiet.
func (w *world) settle(m *Mover) {
	w.t.Helper()
	limit := w.now.Add(time.Hour)
	for commits, since := -1, w.now; w.now.Sub(since) < longestQuiet; {
		if commits != w.commits {
			commits, since = w.commits, w.now
		}
		if w.now.After(limit) {
			w.t.Fatalf("the mover still works after an hour: %+v", m.Status())
		}
		w.step(m)
	}
}

// spread returns the difference between the fullest and the emptiest host.
func (w *world) spread() float64 {
	var fills []float64
	for _, h := range w.hosts {
		if !h.draining {
			fills = append(fills, h.fill())
		}
	}
	return slices.Max(fills) - slices.Min(fills)
}

func (w *world) received() (bytes uint64) {
	for _, h := range w.hosts {
		bytes += h.received
	}
	return bytes
}
