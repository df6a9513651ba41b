package console_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/console"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// fakePins is a fake pinset with the states of its pins.
type fakePins struct {
	away      bool // no peer with content answers
	all       []clusterapi.Pin
	revisions map[clusterapi.Cid]uint64
	status    map[clusterapi.Cid]clusterapi.TrackerStatus // on the only peer; default: pinned
	fetched   pinstatus.Progress                          // of every pin
	fails     error                                       // error of every change
	mu        sync.Mutex                                  // guards asked during parallel changes
	asked     []string
	scanned   int
	owner     string                            // of all pins
	claims    map[clusterapi.Cid][]pinset.Claim // replaces the owner
	resource  string                            // that owner's kind, if it is no account
	stays     bool                              // an unpin would be refused
}

// scanKey returns the position of a pin in the order of a query.
func scanKey(q pinset.Query, p clusterapi.Pin) []byte {
	key, _ := base64.RawURLEncoding.DecodeString(q.CursorAfter(p))
	return key
}

// ScanPins implements pinAPI.
func (f *fakePins) ScanPins(_ context.Context, q pinset.Query,
	take func(clusterapi.Pin) error) (string, error) {
	after, err := base64.RawURLEncoding.DecodeString(q.After)
	if err != nil {
		return "", fmt.Errorf("cursor: %w", consensus.ErrInvalid)
	}
	taken, last := 0, ""
	for _, p := range f.matches(q, after) {
		if q.Limit > 0 && taken == q.Limit {
			return last, nil
		}
		taken, last = taken+1, q.CursorAfter(*p.Pin)
		f.scanned++
		if err := take(*p.Pin); err != nil {
			return last, err
		}
	}
	return "", nil
}

// keyedPin is a pin with its scanKey.
type keyedPin struct {
	*clusterapi.Pin
	key []byte
}

// matches returns the pins of a query that follow a position, in the order of the query.
func (f *fakePins) matches(q pinset.Query, after []byte) []keyedPin {
	direction := 1
	if q.Backward {
		direction = -1
	}
	found := make([]keyedPin, 0, len(f.all))
	for i := range f.all {
		p := &f.all[i]
		value, ok := p.Metadata[q.MetaKey]
		if !strings.HasPrefix(p.Name, q.NamePrefix) ||
			q.MetaKey != "" && (!ok || q.MetaValue != "" && value != q.MetaValue) {
			continue
		}
		if key := scanKey(q, *p); q.After == "" || direction*bytes.Compare(key, after) > 0 {
			found = append(found, keyedPin{p, key})
		}
	}
	slices.SortFunc(found, func(a, b keyedPin) int { return direction * bytes.Compare(a.key, b.key) })
	return found
}

// PinRevision implements pinAPI.
func (f *fakePins) PinRevision(_ context.Context,
	c clusterapi.Cid) (clusterapi.Pin, uint64, error) {
	for _, p := range f.all {
		if p.Cid.Equals(c) {
			return p, max(f.revisions[c], 1), nil
		}
	}
	return clusterapi.Pin{}, 0, state.ErrNotFound
}

// RequestedCopies implements pinAPI.
func (f *fakePins) RequestedCopies(ctx context.Context,
	c clusterapi.Cid) (low, high int, err error) {
	pin, _, err := f.PinRevision(ctx, c)
	return pin.ReplicationFactorMin, pin.ReplicationFactorMax, err
}

const peerID = "12D3KooWFta2AE7oiK1ioqjVAKajUJauZWfeM7R413K7ARtHRDAu"

// StatusOf implements pinAPI.
func (f *fakePins) StatusOf(_ context.Context, pins []clusterapi.Pin,
	_ clusterapi.TrackerStatus) ([]*pinstatus.Status, error) {
	var all []*pinstatus.Status
	for _, p := range pins {
		s := &pinstatus.Status{GlobalPinInfo: clusterapi.GlobalPinInfo{Cid: p.Cid,
			PeerMap: map[string]clusterapi.PinInfoShort{
				peerID: {PeerName: script, Status: f.at(p.Cid), Error: script, TS: time.Now()},
			}}, Progress: map[string]pinstatus.Progress{peerID: f.fetched}}
		all = append(all, s)
	}
	return all, nil
}

func (f *fakePins) at(c clusterapi.Cid) clusterapi.TrackerStatus {
	if s, ok := f.status[c]; ok {
		return s
	}
	return clusterapi.TrackerStatusPinned
}

// Describe is the option Contents.
func (f *fakePins) Describe(_ context.Context,
	cids []clusterapi.Cid) map[clusterapi.Cid]console.ContentInfo {
	all := make(map[clusterapi.Cid]console.ContentInfo)
	if f.away {
		return all
	}
	for _, c := range cids {
		all[c] = console.ContentInfo{Bytes: 5 << 20, Kind: "file"}
	}
	return all
}

// Owners implements pinAPI.
func (f *fakePins) Owners(ctx context.Context, c clusterapi.Cid) ([]pinset.Claim, error) {
	if claims, ok := f.claims[c]; ok {
		return claims, nil
	}
	if _, _, err := f.PinRevision(ctx, c); err != nil {
		return nil, err
	}
	return []pinset.Claim{{Owner: f.owner}}, nil
}

// KindOf is for Sources.KindOf.
func (f *fakePins) KindOf(pinset.Claim) pins.Kind { return pins.Kind{Singular: f.resource} }

// MayUnpin implements pinAPI.
func (f *fakePins) MayUnpin(context.Context, clusterapi.Cid) error {
	if f.stays {
		return errors.New("the pin must stay")
	}
	return nil
}

// Now implements pinAPI.
func (*fakePins) Now() time.Time { return time.Now() }

// Graft implements pinAPI. The browser tests change published folders.
func (*fakePins) Graft(context.Context, cid.Cid, string, cid.Cid) (cid.Cid, func(), error) {
	return cid.Undef, nil, http.ErrNotSupported
}

// List is the option Unfinished.
func (f *fakePins) List(_ context.Context,
	q console.PendingQuery) (l console.PendingList, err error) {
	for _, p := range f.all {
		order := 0
		if q.From.Defined() {
			order = strings.Compare(p.Cid.KeyString(), q.From.KeyString())
		}
		beyond := !q.From.Defined() || q.Backward && order < 0 || !q.Backward && order > 0
		if s, ok := f.status[p.Cid]; ok && s.Match(q.Filter) && beyond {
			l.Cids = append(l.Cids, p.Cid)
		}
	}
	slices.SortFunc(l.Cids, func(a, b clusterapi.Cid) int {
		return strings.Compare(a.KeyString(), b.KeyString())
	})
	if q.Backward {
		slices.Reverse(l.Cids)
	}
	l.More, l.Cids = len(l.Cids) > q.Limit, l.Cids[:min(q.Limit, len(l.Cids))]
	return l, nil
}

// record adds a change to asked. The console changes selected pins in parallel.
func (f *fakePins) record(change string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked = append(f.asked, change)
}

// Recover implements pinAPI.
func (f *fakePins) Recover(_ context.Context, c clusterapi.Cid) (clusterapi.GlobalPinInfo, error) {
	f.record("recover " + c.String())
	return clusterapi.GlobalPinInfo{}, f.fails
}

// RepinAt implements pinAPI.
func (f *fakePins) RepinAt(_ context.Context, c clusterapi.Cid, o clusterapi.PinOptions,
	revision uint64) (clusterapi.Pin, error) {
	if revision != max(f.revisions[c], 1) {
		return clusterapi.Pin{}, consensus.ErrConflict
	}
	f.record(fmt.Sprintf("repin %s %q %d-%d %v %s %v", c, o.Name,
		o.ReplicationFactorMin, o.ReplicationFactorMax,
		clusterapi.PeersToStrings(o.UserAllocations), o.ExpireAt.UTC().Format(time.DateTime), o.Metadata))
	return clusterapi.Pin{}, f.fails
}

// PinPath implements pinAPI.
func (f *fakePins) PinPath(_ context.Context, _ pins.Write, path string,
	o clusterapi.PinOptions) (clusterapi.Pin, error) {
	f.record(fmt.Sprintf("pin %s %q %v", path, o.Name, o.Metadata))
	return f.all[0], f.fails
}

// BeginRemoval implements pinAPI.
func (f *fakePins) BeginRemoval(_ context.Context, r pins.Removal) (string, error) {
	f.record(fmt.Sprintf("removal of %d: %s", r.Pins, r.Title))
	return "removal1", nil
}

// Remove implements pinAPI.
func (f *fakePins) Remove(_ context.Context, id string, c clusterapi.Cid, revision uint64) error {
	if revision != 0 && revision != max(f.revisions[c], 1) {
		return consensus.ErrConflict
	}
	f.record("remove " + c.String() + " in " + id)
	return f.fails
}

// Removals implements pinAPI.
func (f *fakePins) Removals(context.Context, int) ([]pins.Removal, error) {
	return []pins.Removal{{ID: "removal1", Title: script, At: time.Now(), Pins: 3}}, nil
}

// UndoRemoval implements pinAPI.
func (f *fakePins) UndoRemoval(_ context.Context, id string) (pins.Removal, error) {
	f.record("undo " + id)
	return pins.Removal{Pins: 3}, f.fails
}

// script is a name that runs a script if a page does not escape it.
const script = `"><script src=//evil.example></script><!--`

// somePins returns n pins, alternately named even and odd.
func somePins(n int) *fakePins {
	f := &fakePins{revisions: make(map[clusterapi.Cid]uint64),
		status: make(map[clusterapi.Cid]clusterapi.TrackerStatus)}
	for i := range n {
		c := clusterapi.NewCid(merkledag.NewRawNode(fmt.Appendf(nil, "pin %d", i)).Cid())
		p := clusterapi.PinWithOpts(c, clusterapi.PinOptions{
			Name: fmt.Sprintf("%s %04d", []string{"even", "odd"}[i%2], i), ReplicationFactorMin: -1,
			ReplicationFactorMax: -1,
			Metadata:             map[string]string{"third": fmt.Sprint(i % 3)},
		})
		p.Timestamp = time.Now()
		f.all = append(f.all, p)
	}
	return f
}
