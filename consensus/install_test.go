package consensus

import (
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/host"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// installSegment is the size of a file of the log. Each pin fills one, because the log serves
// deleted entries until their file is gone.
const installSegment = 4096

// installRig is a cluster of three peers with real stores, in virtual time. One follower falls
// behind and needs a snapshot, and its stores have faults.
type installRig struct {
	*testCluster
	net                     *sim.Network
	first, second, follower *member // first leads
	pins                    int

	full       atomic.Bool // a restore finds no space for its tables
	keepsLog   atomic.Bool // the next deletion from the log finds no space
	restores   atomic.Int32
	aroundSave atomic.Pointer[func(save func() error) error] // takes the next snapshot's Close
}

func withInstallRig(t *testing.T, script func(t *testing.T, r *installRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &installRig{net: sim.NewTestNetwork(t)}
		hosts := []host.Host{r.net.TestHost(t), r.net.TestHost(t), r.net.TestHost(t)}
		r.testCluster = startClusterOn(t, hosts, func(o *Options) {
			o.SnapshotInterval, o.TrailingEntries, o.SegmentBytes = time.Hour, 1, installSegment
		})
		leader, followers := r.leader()
		r.first, r.second, r.follower = leader, followers[0], followers[1]
		r.restartFollower()
		r.write(3)
		r.awaitFollower()
		script(t, r)
	})
}

// restartFollower opens the follower on its real stores, with the rig's faults around them.
func (r *installRig) restartFollower() {
	r.t.Helper()
	testkit.Must(r.t, r.tryRestart())
}

func (r *installRig) tryRestart() error {
	r.follower.stop()
	on := onDisk()
	on.fs = faultyFS{on.fs, r}
	on.openLog = func(o Options, hasSpace func() bool) (logStore, error) {
		log, err := openLog(o, hasSpace)
		return faultyLog{log, r}, err
	}
	on.openSnapshots = func(o Options) (raft.SnapshotStore, error) {
		snapshots, err := openSnapshots(o)
		return faultySnapshots{snapshots, r}, err
	}
	o, err := r.follower.opts.withDefaults()
	testkit.Must(r.t, err)
	c, err := open(o, on)
	if err == nil {
		r.follower.Consensus, r.follower.down = c, false
	}
	return err
}

type faultyFS struct {
	vfs.FS
	r *installRig
}

func (f faultyFS) MkdirAll(dir string, mode os.FileMode) error {
	if strings.HasSuffix(dir, restoreDir) {
		f.r.restores.Add(1)
		if f.r.full.Load() {
			return syscall.ENOSPC
		}
	}
	return f.FS.MkdirAll(dir, mode)
}

type faultyLog struct {
	logStore
	r *installRig
}

func (l faultyLog) DeleteRange(first, last uint64) error {
	if l.r.keepsLog.Swap(false) {
		return syscall.ENOSPC
	}
	return l.logStore.DeleteRange(first, last)
}

type faultySnapshots struct {
	raft.SnapshotStore
	r *installRig
}

func (s faultySnapshots) Create(version raft.SnapshotVersion, index, term uint64,
	conf raft.Configuration, confIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, conf, confIndex, t)
	if around := s.r.aroundSave.Swap(nil); err == nil && around != nil {
		return faultySink{sink, sync.OnceValue(func() error { return (*around)(sink.Close) })}, nil
	}
	return sink, err
}

type faultySink struct {
	raft.SnapshotSink
	close func() error
}

func (s faultySink) Close() error { return s.close() }

func (r *installRig) write(n int) {
	r.t.Helper()
	for range n {
		r.pins++
		pin := pintest.Plain(r.pins)
		pin.Metadata = map[string]string{"text": strings.Repeat("x", installSegment)}
		mustCommit(r.t, r.first, pinset.PinOp(pin))
	}
}

// connect cuts or mends the links between the follower and some peers.
func (r *installRig) connect(up bool, others ...*member) {
	link := sim.Link{Delay: time.Millisecond}
	if !up {
		link.Loss = 1
	}
	for _, other := range others {
		r.net.SetLink(r.follower.id, other.id, link)
		r.net.SetLink(other.id, r.follower.id, link)
	}
}

// leaveBehind makes the leader send a snapshot to the follower. The second peer's snapshot is
// older, but also ahead of the follower.
func (r *installRig) leaveBehind() {
	r.t.Helper()
	r.connect(false, r.first, r.second)
	for _, m := range []*member{r.second, r.first} {
		r.write(5)
		testkit.Must(r.t, m.WaitApplied(limit(r.t), r.first.Applied()))
		testkit.Must(r.t, compactNow(m.Consensus))
	}
	time.Sleep(100 * time.Millisecond) // in virtual time; appends that have begun are lost
	r.connect(true, r.first, r.second)
}

func (r *installRig) awaitFollower() {
	r.t.Helper()
	testkit.Must(r.t, r.follower.WaitApplied(limit(r.t), r.first.Applied()))
}

// checkFollower checks that the follower takes new entries, also after a restart.
func (r *installRig) checkFollower() {
	r.t.Helper()
	r.write(2)
	r.awaitFollower()
	r.restartFollower()
	r.write(2)
	r.awaitFollower()
}

// checkLeaderPauses checks that the leader's further attempts reach raft, with pauses between them.
func (r *installRig) checkLeaderPauses() {
	r.t.Helper()
	before := r.restores.Load()
	time.Sleep(30 * time.Second) // in virtual time
	if n := r.restores.Load() - before; n < 1 || n > 15 {
		r.t.Errorf("raft has got the snapshot %d more times in 30 s, want 1 to 15", n)
	}
}

// A follower begins a snapshot of its own, and installs a newer one before the first is done.
func TestOwnSnapshotEndsAfterAnInstalledOne(t *testing.T) {
	for name, stalled := range map[string]func(save func() error, stall func()) error{
		"before it is stored": func(save func() error, stall func()) error {
			stall()
			return save()
		},
		"after it is stored": func(save func() error, stall func()) error {
			defer stall()
			return save()
		},
	} {
		for next, then := range map[string]func(*installRig){
			"restart": (*installRig).restartFollower, "writes": func(*installRig) {},
		} {
			t.Run(name+"/"+next, func(t *testing.T) {
				withInstallRig(t, func(t *testing.T, r *installRig) {
					installed := make(chan struct{})
					r.aroundSave.Store(new(func(save func() error) error {
						return stalled(save, func() { <-installed })
					}))
					own := r.follower.raft.Snapshot()
					synctest.Wait()
					r.leaveBehind()
					r.awaitFollower()
					synctest.Wait()
					close(installed)
					_ = own.Error() // it may fail, because it is obsolete
					then(r)
					r.checkFollower()
				})
			})
		}
	}
}

// A snapshot is stored, but its restore fails. Each row continues once there is space again.
func TestFailedRestore(t *testing.T) {
	for name, then := range map[string]func(*installRig){
		"the same leader": func(r *installRig) { r.full.Store(false) },
		"a restart": func(r *installRig) {
			// ErrCorrupt would make the peer give up its place in the cluster.
			if err := r.tryRestart(); !errors.Is(err, syscall.ENOSPC) || errors.Is(err, ErrCorrupt) {
				r.t.Errorf("a start without space returns %v, want ENOSPC", err)
			}
			r.full.Store(false)
			r.restartFollower()
		},
		"a leader with an older snapshot": func(r *installRig) {
			r.connect(false, r.first, r.second)
			id := r.second.id.String()
			testkit.Must(r.t, r.first.raft.LeadershipTransferToServer(raft.ServerID(id),
				raft.ServerAddress(id)).Error())
			r.write(1)
			r.full.Store(false)
			r.connect(true, r.first, r.second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withInstallRig(t, func(t *testing.T, r *installRig) {
				r.full.Store(true)
				r.leaveBehind()
				eventually(t, func() bool { return r.restores.Load() > 0 })
				r.checkLeaderPauses()
				then(r)
				r.checkFollower()
			})
		})
	}
}

// A received snapshot is stored, but the store reports a failure, as when a directory's sync fails.
func TestSnapshotIsStoredInSpiteOfAnError(t *testing.T) {
	withInstallRig(t, func(t *testing.T, r *installRig) {
		r.aroundSave.Store(new(func(save func() error) error { return errors.Join(save(), syscall.EIO) }))
		r.leaveBehind()
		r.checkFollower()
	})
}

// Raft only logs its failure to drop the old log after it has installed a snapshot.
func TestOldLogOutlivesAnInstallation(t *testing.T) {
	withInstallRig(t, func(t *testing.T, r *installRig) {
		r.keepsLog.Store(true)
		r.leaveBehind()
		r.checkFollower()
	})
}

// A follower has two entries of a deposed leader, and a snapshot of entry 4 that it could not
// restore. That snapshot says nothing about its log.
func TestUninstalledSnapshotCoversNothing(t *testing.T) {
	noops := func(first, last, term uint64) (entries []*raft.Log) {
		for i := first; i <= last; i++ {
			entries = append(entries, &raft.Log{Index: i, Term: term, Type: raft.LogNoop})
		}
		return entries
	}
	for name, row := range map[string]struct {
		entries []*raft.Log
		commit  uint64
	}{
		"they are not committed":   {nil, 4},
		"they may be replaced":     {noops(2, 3, 3), 1},
		"the log is not compacted": {noops(2, 5, 3), 1},
	} {
		t.Run(name, func(t *testing.T) {
			m := openPeers(t, 1, func(o *Options) { o.TrailingEntries = 1 }).peers[0]
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
			testkit.Must(t, m.receive(&raft.AppendEntriesRequest{RPCHeader: header, Term: 2,
				Entries: noops(1, 3, 2)}, ""))
			const damaged = "no snapshot"
			if m.receive(&raft.InstallSnapshotRequest{RPCHeader: header, Term: 3, LastLogIndex: 4,
				LastLogTerm: 3, SnapshotVersion: raft.SnapshotVersionMax, Size: int64(len(damaged)),
				Configuration: raft.EncodeConfiguration(raft.Configuration{})}, damaged) == nil {
				t.Fatal("the damaged snapshot is installed")
			}
			testkit.Must(t, m.receive(&raft.AppendEntriesRequest{RPCHeader: header, Term: 3,
				PrevLogEntry: 1, PrevLogTerm: 2, Entries: row.entries, LeaderCommitIndex: row.commit}, ""))
			testkit.Must(t, m.compactor.compact(t.Context()))
			first, err := m.stores.log.FirstIndex()
			if commit := m.raft.CommitIndex(); commit != 1 || first != 1 || err != nil {
				t.Errorf("entry %d is committed, and the log begins at %d (%v); want 1", commit, first, err)
			}
		})
	}
}

// receive passes a call to the peer's guard, and returns the error of the response.
func (m *member) receive(command any, body string) error {
	replies := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: command, Reader: strings.NewReader(body), RespChan: replies}
	m.guard.Receive(rpc)
	return (<-replies).Error
}
