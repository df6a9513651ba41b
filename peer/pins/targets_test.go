package pins

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// content is pins of one size on two saved holders. Snapshots share all their blocks.
type content struct {
	a, b, pins int
	bytes      uint64
	snapshots  bool
}

// restoreCase is a cluster whose content must fit on new members.
type restoreCase struct {
	saved []content
	sizes []uint64
	zones string // a letter for each member
	// survives makes the saved holder 0 the last member.
	survives bool
	// needsUse is set if only a backup with the members' measured use can succeed.
	needsUse bool
}

func TestRestoredContentFitsAgain(t *testing.T) {
	two := []content{{0, 1, 10, 380, true}, {2, 3, 1, 380, true}}
	var zoned []content // the holders 0 and 1 were in one zone, 2 and 3 in another
	for _, pair := range [][2]int{{0, 2}, {0, 3}, {1, 2}, {1, 3}, {0, 4}, {1, 4}, {2, 4}, {3, 4}} {
		zoned = append(zoned, content{pair[0], pair[1], 8, 100, true})
	}
	plain := []content{{0, 1, 30, 10, false}, {1, 2, 30, 10, false}, {2, 0, 30, 10, false}}
	equal := func(n int, size uint64) []uint64 { return slices.Repeat([]uint64{size}, n) }
	r, first := start(t), 0
	for name, row := range map[string]restoreCase{
		"the same machines": {saved: two, sizes: equal(4, 700)},
		"more members":      {saved: two, sizes: equal(6, 700)},
		"fewer members":     {saved: two, sizes: []uint64{400, 800, 400}},
		"a survivor":        {saved: two, sizes: equal(4, 700), survives: true},
		"zones":             {saved: zoned, sizes: equal(5, 450), zones: "xyzyx"},
		"few snapshots":     {saved: []content{{0, 1, 2, 380, true}, two[1]}, sizes: equal(4, 700)},
		"unequal sizes": {saved: []content{{0, 1, 20, 100, true}, {2, 3, 2, 500, true}},
			sizes: []uint64{150, 550, 150, 550}},
		"misleading sums": {saved: []content{{0, 1, 20, 100, true}, {2, 3, 50, 10, false}},
			sizes: []uint64{150, 550, 150, 550}, needsUse: true},
		"smaller members":  {saved: plain, sizes: equal(6, 350)},
		"one small member": {saved: plain, sizes: []uint64{1000, 100, 1000}},
		"merged holders":   {saved: plain, sizes: equal(2, 1000)},
		"new zones":        {saved: plain, sizes: equal(3, 1000), zones: "xxy"},
	} {
		t.Run(name, func(t *testing.T) { row.run(t, r, first, true) })
		if !row.needsUse {
			t.Run(name+" without the use", func(t *testing.T) { row.run(t, r, first+100, false) })
		}
		first += 200
	}
}

// usage returns the bytes that pins need on their holders. They are in the order of row.saved.
func (row restoreCase) usage(pins []backup.Pin) map[string]uint64 {
	used := make(map[string]uint64)
	for _, c := range row.saved {
		has := make(map[peer.ID]bool)
		for _, pin := range pins[:c.pins] {
			for _, id := range pin.Allocations {
				if !has[id] {
					used[id.String()] += c.bytes
				}
				has[id] = c.snapshots
			}
		}
		pins = pins[c.pins:]
	}
	return used
}

// backUp returns the saved pins, and their holders as read from a file.
func (row restoreCase) backUp(t *testing.T, survivor peer.ID, first int,
	withUse bool) (pins []backup.Pin, _ backup.Holders) {
	for _, c := range row.saved {
		for _, pin := range lostPins(first+len(pins), c.pins) {
			pin.Bytes, pin.Allocations = c.bytes, []peer.ID{pintest.Peer(50 + c.a), pintest.Peer(50 + c.b)}
			if row.survives && c.a == 0 {
				pin.Allocations[0] = survivor
			}
			pins = append(pins, pin)
		}
	}
	source := backup.Source{Values: func(func(backup.Value) error) error { return nil },
		Pins: func(f func(backup.Pin) error) (err error) {
			for i := 0; i < len(pins) && err == nil; i++ {
				err = f(pins[i])
			}
			return err
		}}
	if withUse {
		source.Used = row.usage(pins)
	}
	var file bytes.Buffer
	written := backup.Write(&file, source)
	summary, err := backup.Read(&file, backup.Visitor{})
	if written != nil || err != nil {
		t.Fatal(written, err)
	}
	return pins, summary.Holders
}

func (row restoreCase) run(t *testing.T, r *running, first int, withUse bool) {
	members, zones := r.withMembers(row.sizes...), make(map[peer.ID]string)
	for i, zone := range strings.Split(row.zones, "") {
		members[i].Zone, zones[members[i].ID] = zone, zone
	}
	if row.survives {
		members[len(members)-1].ID = r.o.ID
	}
	pins, holders := row.backUp(t, r.o.ID, first, withUse)
	ctx, restore := authz.AsOperator(t.Context()), r.BeginRestore(holders)
	for batch := range slices.Chunk(pins, 40) {
		testkit.Must(t, restore.Commit(ctx, batch, nil, nothingStays))
	}
	restored, err := r.o.Consensus.Pins(ctx)
	testkit.Must(t, err)
	for i := range pins {
		pins[i].Pin, err = restored.Get(ctx, pins[i].Cid)
		on := pins[i].Allocations
		if len(on) != 2 || on[0] == on[1] || row.zones != "" && zones[on[0]] == zones[on[1]] {
			t.Fatalf("pin %d is on %v, want two members in different zones; %v", i, on, err)
		}
	}
	used := row.usage(pins)
	for i, m := range members {
		if got := used[m.ID.String()]; got > m.FreeSpace {
			t.Errorf("member %d gets %d bytes, and has room for %d", i, got, m.FreeSpace)
		}
	}
}
