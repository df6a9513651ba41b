package pinset

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// crashable is a machine with a log, on a disk that loses all unsynced data in a power cut.
type crashable struct {
	*Machine
	t    *testing.T
	disk *vfs.MemFS
	log  *raft.InmemStore
}

func newCrashable(t *testing.T) *crashable {
	c := &crashable{t: t, disk: vfs.NewCrashableMem(), log: raft.NewInmemStore()}
	c.open(c.disk)
	return c
}

func (c *crashable) open(fs vfs.FS) {
	c.t.Helper()
	m, err := Open(Options{FS: fs, Dir: "state", Scratch: "restore", CacheBytes: 1 << 20,
		Logger: pintest.Logger(), Fatal: func(err error) { c.t.Errorf("fatal: %v", err) }})
	c.must(err)
	c.t.Cleanup(func() { c.must(m.Close()) })
	c.Machine = m
	c.must(m.Replay(c.log, 0))
}

func (c *crashable) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// afterPowerCut returns the machine that starts on the synced data.
func (c *crashable) afterPowerCut() *crashable {
	c.t.Helper()
	next := &crashable{t: c.t, disk: c.disk.CrashClone(vfs.CrashCloneCfg{}), log: c.log}
	next.open(next.disk)
	return next
}

// propose appends an entry to the log. It is not committed until it is applied.
func (c *crashable) propose(op Op) *raft.Log {
	c.t.Helper()
	last, err := c.log.LastIndex()
	c.must(err)
	e := command(c.t, last+1, 1, last+1, op)
	e.Term = 7
	c.must(c.log.StoreLog(e))
	return e
}

func (c *crashable) value(key string) string {
	c.t.Helper()
	values, err := c.Values(c.t.Context(), key)
	c.must(err)
	if len(values) == 0 {
		return "absent"
	}
	return string(values[0].Data)
}

// After a power cut, a machine knows the committed changes of these spaces without a leader. It
// knows no uncommitted one.
func TestReplayedSpacesSurviveAPowerCut(t *testing.T) {
	needed := map[string]bool{space.Access: true, space.Address: true, space.Cert: true,
		space.Deny: true, space.Name: true}
	for _, s := range space.All() {
		if !s.Replayed && !needed[s.Name] {
			continue
		}
		t.Run(s.Name, func(t *testing.T) {
			c, key := newCrashable(t), s.Name+"/one"
			for _, step := range []struct {
				op   Op
				want string
			}{
				{SetValueOp(key, []byte("first")), "first"},
				{SetValueOp(key, []byte("second")), "second"},
				{DelValueOp(key), "absent"},
			} {
				before := c.db.Metrics().Flush.Count
				for n := range replayEntries {
					c.Apply(c.propose(PinOp(pintest.Plain(n))))
				}
				c.Apply(c.propose(step.op))
				if flushes := c.db.Metrics().Flush.Count - before; flushes != 0 {
					t.Errorf("the state was flushed %d times, want never", flushes)
				}
				pending := c.propose(SetValueOp(key, []byte("uncommitted")))
				c = c.afterPowerCut().afterPowerCut() // a replay loses nothing either
				if got := c.value(key); got != step.want {
					t.Fatalf("%s is %s after a power cut, want %s", key, got, step.want)
				}
				c.must(c.log.DeleteRange(pending.Index, pending.Index))
			}
		})
	}
}

// Without proof that its entries are committed, a log is left to raft.
func TestReplayNeedsTheRecordedEntry(t *testing.T) {
	for name, change := range map[string]func(*crashable, *raft.Log){
		"the log is shorter": func(c *crashable, e *raft.Log) {
			c.must(c.log.DeleteRange(e.Index, e.Index))
		},
		"the log has another entry": func(_ *crashable, e *raft.Log) { e.Term++ },
		"the file is damaged": func(c *crashable, _ *raft.Log) {
			f, err := c.disk.OpenReadWrite("state/"+committedName, vfs.WriteCategoryUnspecified)
			c.must(err)
			_, err = f.WriteAt([]byte{3}, 7) // the index of the uncommitted entry
			c.must(errors.Join(err, f.Sync(), f.Close()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCrashable(t)
			c.Apply(c.propose(PinOp(pintest.Plain(1))))
			e := c.propose(SetValueOp("deny/one", nil))
			c.Apply(e)
			c.propose(PinOp(pintest.Plain(2)))
			change(c, e)
			if applied := c.afterPowerCut().Applied(); applied != 0 {
				t.Errorf("the log was replayed up to entry %d, want no replay", applied)
			}
		})
	}
}

func TestStateIsFlushedIfTheEntryCannotBeRecorded(t *testing.T) {
	c := &crashable{t: t, disk: vfs.NewCrashableMem(), log: raft.NewInmemStore()}
	c.open(errorfs.Wrap(c.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if c.disk.PathBase(op.Path) == committedName {
			return &os.PathError{Op: "open", Path: op.Path, Err: syscall.ENOSPC}
		}
		return nil
	})))
	c.Apply(c.propose(SetValueOp("deny/one", []byte("rule"))))
	testkit.Eventually(t, time.Minute, "the rule is on disk", func() bool {
		return c.afterPowerCut().value("deny/one") == "rule"
	})
}
