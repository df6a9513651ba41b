package peer

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// busyWriter runs a function before each write.
type busyWriter struct {
	bytes.Buffer
	before func()
}

func (w *busyWriter) Write(b []byte) (int, error) {
	w.before()
	return w.Buffer.Write(b)
}

// albumOps returns the operations that add a record, and the claim on its content.
func albumOps(n int) []pinset.Op {
	pin := pintest.Plain(n)
	entry := pinset.Entry{Cid: pin.Cid}.With(
		pinset.Claim{Owner: authz.ClaimPrefix("albums") + "holiday", Pin: pin})
	return []pinset.Op{entry.Op(), pinset.SetValueOp("album/"+pin.Cid.String(), make([]byte, 200))}
}

// Records and claims that are committed together are in a backup together, or not at all.
func TestBackupIsConsistent(t *testing.T) {
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	p.awaitReady()
	ctx := authz.AsOperator(t.Context())
	albums := 0
	add := func(n int) {
		var ops []pinset.Op
		for range n {
			albums++
			ops = append(ops, albumOps(albums)...)
		}
		if err := records.Commit(ctx, p.consensus, ops...); err != nil {
			t.Error(err)
		}
	}
	check := func(ctx context.Context, want int) error {
		file := &busyWriter{before: func() { add(5) }}
		write, err := p.Backup(ctx)
		if err != nil {
			return err
		}
		if err := write(file); err != nil {
			return err
		}
		var recorded, claimed []string
		_, err = backup.Read(file, backup.Visitor{Value: func(v backup.Value) error {
			if c, ok := strings.CutPrefix(v.Key, "album/"); ok {
				recorded = append(recorded, c)
			}
			return nil
		}, Pin: func(pin backup.Pin) error { claimed = append(claimed, pin.Cid.String()); return nil }})
		if slices.Sort(claimed); len(claimed) != want || !slices.Equal(recorded, claimed) {
			t.Errorf("saved %d records and %d claims, want %d", len(recorded), len(claimed), want)
		}
		return err
	}
	add(1100) // several pages
	testkit.Must(t, check(ctx, albums))
	if err := p.InReadSnapshot(ctx, func(ctx context.Context) error {
		then := albums
		add(5)
		return check(ctx, then)
	}); err != nil {
		t.Fatal(err)
	}
}

// A transaction within a read snapshot decides on the current state. It could never succeed
// otherwise.
func TestTransactionWithinAReadSnapshot(t *testing.T) {
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	p.awaitReady()
	counter := records.NewTable[struct{ N int }](p.consensus, "counter/")
	count := func(ctx context.Context) ([]pinset.Op, error) {
		r, err := counter.Get(ctx, "")
		r.Value.N++
		return []pinset.Op{counter.Set(r)}, err
	}
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), waitTimeout)
	defer cancel()
	if err := p.InReadSnapshot(ctx, func(ctx context.Context) error {
		for range 2 {
			if _, err := p.consensus.Transact(ctx, count, consensus.CommitOptions{}); err != nil {
				return err
			}
		}
		if r, err := counter.Get(ctx, ""); err != nil || r.Value.N != 0 {
			return fmt.Errorf("the moment has %d, %w", r.Value.N, err)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

// The list has each pin once, and all readable trees despite an unreadable one between them.
func TestEachKept(t *testing.T) {
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	p.awaitReady()
	ctx := authz.AsOperator(t.Context())
	p.consensus.SetAccountNamer(func(id string) string { return strings.TrimPrefix(id, "user ") })
	direct := clusterapi.PinWithOpts(pintest.Cid(1),
		clusterapi.PinOptions{Name: "one", Mode: clusterapi.PinModeDirect})
	shared := clusterapi.PinWithOpts(pintest.Cid(2), clusterapi.PinOptions{Name: "two"})
	entry := pinset.Entry{Cid: shared.Cid}.With(pinset.Claim{Owner: "user ann", Pin: shared}).
		With(pinset.Claim{Owner: "user bob", Pin: shared})
	trees := records.NewTable[map[string]any](p.consensus, "files/tree")
	rootOf := func(n int) map[string]any { return map[string]any{"root": pintest.Cid(n).Cid} }
	if err := records.Commit(ctx, p.consensus, pinset.PinOp(direct), entry.Op(),
		trees.Put("", rootOf(3)), trees.Put(fmt.Sprintf("/%x", "user bob"), rootOf(4)),
		pinset.SetValueOp(fmt.Sprintf("files/tree/%x", "user ann"), []byte("?"))); err != nil {
		t.Fatal(err)
	}
	got := make(map[pins.GCRoot]int)
	if err := p.pinset.Resources.EachGCRoot(ctx, func(k pins.GCRoot) error {
		if k.Err != nil {
			k.Name, k.Err = "unreadable "+k.Name, nil
		}
		got[k]++
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	want := []pins.GCRoot{{Cid: direct.Cid, Direct: true, Name: "one", Pinned: true},
		{Cid: shared.Cid, Name: "two", Pinned: true}, {Cid: pintest.Cid(3), Name: "files"},
		{Cid: pintest.Cid(4), Name: "files of bob"}, {Name: "unreadable files"}}
	notOnce := func(k pins.GCRoot) bool { return got[k] != 1 }
	if len(got) != len(want) || slices.ContainsFunc(want, notOnce) {
		t.Errorf("got %v, want %v", got, want)
	}
}
