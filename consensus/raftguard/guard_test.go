package raftguard

import (
	"bytes"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// loopLayer is a stream layer whose streams lead back to itself.
type loopLayer struct{ *testkit.Pipes }

func (l loopLayer) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return l.Pipes.Dial(), nil
}

func testTransport(t *testing.T) *raft.NetworkTransport {
	t.Helper()
	return NewTransport(loopLayer{testkit.NewPipes()}, hclog.NewNullLogger())
}

func TestNoPipelining(t *testing.T) {
	transport := testTransport(t)
	defer transport.Close()
	if _, err := transport.AppendEntriesPipeline("a", "a"); !errors.Is(err,
		raft.ErrPipelineReplicationNotSupported) {
		t.Errorf("got %v, want ErrPipelineReplicationNotSupported", err)
	}
}

// fixedProgress is a Progress that never changes.
type fixedProgress struct{ term, committed, last uint64 }

func (p fixedProgress) CurrentTerm() uint64  { return p.term }
func (p fixedProgress) CommitIndex() uint64  { return p.committed }
func (p fixedProgress) AppliedIndex() uint64 { return p.committed }
func (p fixedProgress) LastIndex() uint64    { return p.last }

func (fixedProgress) GetConfiguration() raft.ConfigurationFuture { panic("only a leader needs it") }

// testOptions returns the options of a peer with a healthy disk and an empty state.
func testOptions(t *testing.T, terms *TermStore, log raft.LogStore, s raft.SnapshotStore) Options {
	no := func() bool { return false }
	return Options{Terms: terms, Log: log, Snapshots: s, Applied: func() uint64 { return 0 },
		DiskHung: no, Abstains: no, Logger: pintest.Logger(), Fatal: func(err error) { t.Error(err) }}
}

// testGuard returns the guard of a peer with a snapshot of entry 10 and the entries 11 to 14 of
// term 3.
func testGuard(t *testing.T) *Guard {
	t.Helper()
	log, snapshots := raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	terms, err := NewTermStore(raft.NewInmemStore())
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(11); i <= 14; i++ {
		testkit.Must(t, log.StoreLog(&raft.Log{Index: i, Term: 3}))
	}
	sink, err := snapshots.Create(raft.SnapshotVersionMax, 10, 2, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	testkit.Must(t, sink.Close())
	g := New(testTransport(t), testOptions(t, terms, log, snapshots))
	g.raft, g.applied = fixedProgress{5, 12, 14}, func() uint64 { return 12 }
	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	return g
}

func TestGuardSkipsSnapshotsThatAreBehind(t *testing.T) {
	for name, c := range map[string]struct {
		index, entryTerm, term uint64
		mine, success          bool
	}{
		"behind our snapshot":    {8, 1, 5, true, true},
		"our snapshot":           {10, 2, 5, true, true},
		"in our log":             {13, 3, 5, true, true},
		"ahead of our log":       {15, 4, 5, false, false},
		"behind, of an old term": {8, 1, 4, false, false},
		"behind, of a new term":  {8, 1, 6, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := testGuard(t)
			body := bytes.NewReader([]byte("snapshot"))
			replies := make(chan raft.RPCResponse, 1)
			mine := g.intercept(raft.RPC{
				Command: &raft.InstallSnapshotRequest{Term: c.term, LastLogIndex: c.index,
					LastLogTerm: c.entryTerm},
				Reader: body, RespChan: replies,
			})
			if mine != c.mine {
				t.Fatalf("answered by the guard: %v, want %v", mine, c.mine)
			}
			if !mine {
				if body.Len() == 0 {
					t.Error("the guard has read what raft should read")
				}
				return
			}
			a := <-replies
			if ok := a.Error == nil && a.Response.(*raft.InstallSnapshotResponse).Success; ok != c.success ||
				body.Len() != 0 {
				t.Errorf("answer %+v, %d bytes left unread", a, body.Len())
			}
		})
	}
}

func TestGuardTrimsAppends(t *testing.T) {
	for name, c := range map[string]struct {
		prev, entries, commit uint64
		wantPrev, wantFirst   uint64
		wantEntries           int
		wantCommit            uint64
	}{
		"follows on our log":             {14, 2, 16, 14, 15, 2, 16},
		"empty, at the end of our log":   {14, 0, 16, 14, 0, 0, 14},
		"commits more than it carries":   {14, 2, 20, 14, 15, 2, 16},
		"follows on an entry of our log": {12, 2, 20, 12, 13, 2, 14},
		"ends before our log does":       {11, 1, 20, 11, 12, 1, 12},
		"empty, within our log":          {12, 0, 14, 12, 0, 0, 12},
		"ahead of our log":               {17, 1, 18, 17, 18, 1, 18},
		"from the start":                 {0, 2, 2, 0, 1, 2, 2},
		"follows on our snapshot":        {10, 6, 14, 0, 11, 6, 14},
		"reaches over our snapshot":      {8, 4, 20, 0, 11, 2, 12},
		"ends in our snapshot":           {5, 3, 20, 0, 0, 0, 10},
		"only the commit index":          {10, 0, 20, 0, 0, 0, 10},
	} {
		t.Run(name, func(t *testing.T) {
			g := testGuard(t)
			req := &raft.AppendEntriesRequest{PrevLogEntry: c.prev, PrevLogTerm: 2,
				LeaderCommitIndex: c.commit}
			for i := range c.entries {
				req.Entries = append(req.Entries, &raft.Log{Index: c.prev + 1 + i})
			}
			g.trim(req)
			first := uint64(0)
			if len(req.Entries) > 0 {
				first = req.Entries[0].Index
			}
			if req.PrevLogEntry != c.wantPrev || first != c.wantFirst || len(req.Entries) != c.wantEntries ||
				req.LeaderCommitIndex != c.wantCommit {
				t.Errorf("got previous %d, %d entries from %d, commit %d", req.PrevLogEntry, len(req.Entries),
					first, req.LeaderCommitIndex)
			}
		})
	}
}

// A leader may replace entries of this peer only if they are not committed.
func TestForeignEntries(t *testing.T) {
	for name, c := range map[string]struct {
		leader   uint64 // its term
		entries  []position
		diverged bool
	}{
		"the same":                         {6, []position{{10, 2}, {11, 3}, {12, 3}}, false},
		"later ones":                       {6, []position{{14, 3}, {15, 6}}, false},
		"an uncommitted one replaced":      {6, []position{{12, 3}, {13, 6}}, false},
		"a committed one replaced":         {6, []position{{11, 3}, {12, 6}, {13, 6}}, true},
		"after another committed one":      {6, []position{{12, 4}}, true},
		"another end of our snapshot":      {6, []position{{8, 1}, {9, 1}, {10, 3}}, true},
		"before our snapshot":              {6, []position{{8, 1}, {9, 1}}, false},
		"the last one before our snapshot": {6, []position{{8, 1}, {9, 6}}, true},
		"from a leader that is none since": {4, []position{{11, 3}, {12, 4}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := testGuard(t)
			req := &raft.AppendEntriesRequest{Term: c.leader, PrevLogEntry: c.entries[0].index,
				PrevLogTerm: c.entries[0].term}
			for _, e := range c.entries[1:] {
				req.Entries = append(req.Entries, &raft.Log{Index: e.index, Term: e.term})
			}
			if err := g.checkAppend(req); errors.Is(err, pinset.ErrDiverged) != c.diverged {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestForeignSnapshots(t *testing.T) {
	for index, uncommitted := range map[uint64]bool{9: false, 10: false, 12: false, 13: true} {
		err := testGuard(t).checkSnapshot(&raft.InstallSnapshotRequest{Term: 6, LastLogIndex: index,
			LastLogTerm: 6})
		if !errors.Is(err, pinset.ErrDiverged) || errors.Is(err, ErrUncommitted) != uncommitted {
			t.Errorf("snapshot of entry %d: got %v", index, err)
		}
	}
}

// A peer with divergent entries reports that once, and takes part in nothing more.
func TestGuardEnds(t *testing.T) {
	g := testGuard(t)
	var reports []error
	g.fatal = func(err error) { reports = append(reports, err) }
	replies := make(chan raft.RPCResponse, 2)
	snapshot := raft.RPC{RespChan: replies, Reader: bytes.NewReader([]byte("snapshot")),
		Command: &raft.InstallSnapshotRequest{Term: 6, LastLogIndex: 13, LastLogTerm: 6}}
	if !g.intercept(snapshot) || !g.refuse(raft.RPC{RespChan: replies,
		Command: &raft.RequestVoteRequest{Term: 7}}) {
		t.Error("the guard has not refused a call")
	}
	if len(reports) != 1 || !errors.Is(reports[0], pinset.ErrDiverged) {
		t.Errorf("reported %v", reports)
	}
	for range 2 {
		if a := <-replies; !errors.Is(a.Error, pinset.ErrDiverged) {
			t.Errorf("answer %+v", a)
		}
	}
}

// No call reaches raft while a peer founds the cluster.
func TestGuardExcludesCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := testGuard(t)
		defer g.CloseStreams()
		g.Serve(g.raft, g.log)
		replied := make(chan error, 1)
		g.Exclusively(func() {
			go func() {
				replied <- g.NetworkTransport.RequestVote("here", "here",
					&raft.RequestVoteRequest{Term: g.termFloor}, &raft.RequestVoteResponse{})
			}()
			synctest.Wait()
			select {
			case <-g.Consumer():
				t.Fatal("a call was handed to raft")
			default:
			}
		})
		rpc := <-g.Consumer()
		rpc.Respond(&raft.RequestVoteResponse{}, nil)
		testkit.Must(t, <-replied)
	})
}
