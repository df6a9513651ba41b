package itest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// killPoint says when the member that runs a job is killed, and what happens to it.
type killPoint struct {
	// request is a method and a folder. In a bucket the kill comes before the nth such request, or
	// after it. In a directory it comes when the request's effect is visible.
	request string
	nth     int
	after   bool
	// pins is for moments without such an effect. It is the percentage of restored pins.
	pins int

	leads bool   // the member is the leader
	dead  bool   // it stays dead until another member has finished the job
	quick string // the destination with which `make test-more` has this moment
}

func (p killPoint) String() string {
	when := fmt.Sprintf("%d%% of the pins", p.pins)
	if p.request != "" {
		when = fmt.Sprint(map[bool]string{false: "before ", true: "after "}[p.after], p.request, p.nth)
	}
	return fmt.Sprintf("%s, leader: %t, stays dead: %t", when, p.leads, p.dead)
}

// killings are the jobs, each with ten moments.
var killings = map[string]struct {
	run        func(*site, *destination, []killPoint)
	killPoints []killPoint
}{
	"backup": {killBackups, []killPoint{
		{request: "LIST lists/", nth: 1, leads: true},
		{request: "PUT packs/", nth: 1},
		{request: "PUT packs/", nth: 1, after: true, dead: true},
		{request: "PUT lists/", nth: 1, after: true, leads: true, dead: true, quick: "bucket"},
		{request: "PUT packs/", nth: 2, after: true, leads: true},
		{request: "PUT lists/", nth: 2, after: true},
		{request: "PUT parts/", nth: 1, dead: true},
		{request: "PUT parts/", nth: 3, after: true},
		{request: "PUT snapshots/", nth: 1, leads: true, dead: true},
		{request: "PUT snapshots/", nth: 1, after: true, quick: "bucket"},
	}},
	"prune": {killPrunes, []killPoint{
		{request: "LIST packs/", nth: 1},
		{request: "DELETE snapshots/", nth: 1, leads: true},
		{request: "DELETE snapshots/", nth: 1, after: true, dead: true},
		{request: "DELETE snapshots/", nth: 3, after: true},
		{request: "DELETE parts/", nth: 2, after: true, leads: true, quick: "bucket"},
		{request: "DELETE parts/", nth: 9, after: true, leads: true, dead: true},
		{request: "DELETE lists/", nth: 1, after: true},
		{request: "DELETE packs/", nth: 1, dead: true},
		{request: "DELETE packs/", nth: 1, after: true, leads: true, quick: "bucket"},
		{request: "DELETE packs/", nth: 3, after: true},
	}},
	"restore": {killRestores, []killPoint{
		{request: "GET snapshots/", nth: 1},
		{request: "GET parts/", nth: 1, after: true, leads: true, dead: true},
		{request: "GET lists/", nth: 1, pins: 1},
		{pins: 1, leads: true, dead: true, quick: "directory"},
		{pins: 30},
		{pins: 50, leads: true},
		{pins: 70, dead: true},
		{request: "GET packs/", nth: 1, pins: 90, leads: true},
		{pins: 100},
		{request: "GET packs/", nth: 2, pins: 100, dead: true}, // how many more come depends on timing
	}},
}

// The member that runs a job is killed. The job still ends well, there or on another member.
func TestKillsDuringBackupJobs(t *testing.T) {
	t.Parallel()
	for job, row := range killings {
		for kind, open := range destinations {
			killPoints := slices.DeleteFunc(slices.Clone(row.killPoints),
				func(p killPoint) bool { return p.quick != kind && !testkit.FaultMode() })
			if len(killPoints) == 0 {
				continue
			}
			t.Run(job+"/"+kind, func(t *testing.T) {
				t.Parallel()
				d := open(t)
				row.run(startSite(t, 3, d), d, killPoints)
			})
		}
	}
}

// choose returns the peer to kill at a moment.
func (s *site) choose(p killPoint) *Peer {
	s.t.Helper()
	s.t.Log(p)
	s.awaitMembers()
	if p.leads {
		return s.Leader()
	}
	return s.Others(s.Leader())[0]
}

// chooseWriter returns the peer that continues the backups, once it has the role for a moment.
func (s *site) chooseWriter(p killPoint) *Peer {
	s.t.Helper()
	for chosen := s.choose(p); ; chosen = s.Leader() {
		last := s.byID(s.backUp(chosen).Peer)
		if (last == s.Leader()) == p.leads {
			return last
		}
		s.Stop(last) // if it is the leader, it comes back as a follower
		s.AwaitReady(s.running()...)
		if p.leads {
			s.backUp(s.Leader())
		}
		s.RestartReady(last)
		s.awaitMembers()
	}
}

// killAt calls start, and kills a peer at a moment. reached reports whether a moment without a
// visible request has come.
func (s *site) killAt(p killPoint, victim *Peer, d *destination, start func(),
	reached func() bool) {
	s.t.Helper()
	method, dir, _ := strings.Cut(p.request, " ")
	switch pid := victim.PID; {
	case d.isBucket() && p.request != "":
		var requests atomic.Int64
		var killed atomic.Bool
		d.intercept.Store(new(func(how, name string, forward func()) {
			if how != method || !strings.HasPrefix(name, dir) || requests.Add(1) != int64(p.nth) {
				forward()
				return
			}
			if p.after {
				forward()
			}
			killed.Store(syscall.Kill(pid, syscall.SIGKILL) == nil)
		}))
		defer d.intercept.Store(nil)
		reached = killed.Load
	case method == http.MethodPut:
		before := d.files(dir)
		reached = func() bool {
			return len(slices.DeleteFunc(d.added(dir, before),
				func(name string) bool { return p.after && strings.HasSuffix(name, ".part") })) >= p.nth
		}
	case method == http.MethodDelete:
		before := len(d.files(dir))
		reached = func() bool { return before-len(d.files(dir)) >= p.nth }
	}
	start()
	polls := time.NewTicker(time.Millisecond) // Eventually would miss most moments
	defer polls.Stop()
	for began := time.Now(); !reached(); <-polls.C {
		if time.Since(began) > requestTimeout {
			s.t.Fatalf("the moment %v has not come", p)
		}
	}
	s.KillAll(victim)
	if b, err := s.client(s.running()[0]).Backups(s.t.Context()); err == nil && b.Job != nil {
		s.t.Logf("after the kill the job is %s; sources of blocks: %d", b.Job.State, len(b.Filling))
	}
}

// runs reports whether a peer knows of a job of this kind, other than the one with an ID.
func (p *Peer) runs(kind, other string) bool {
	var b api.Backups
	return p.get("/backups", &b) == nil && b.Job != nil && b.Job.Kind == kind && b.Job.ID != other
}

// interrupt runs a command through one peer, and kills the writer at a moment. The command must
// succeed all the same. An inspector checks the destination as the kill has left it. interrupt
// returns the lists that it had then.
func (s *site) interrupt(p killPoint, writer *Peer, d *destination, inspector *site,
	command ...string) (lists map[string]int64) {
	s.t.Helper()
	other := s.Others(writer)[0]
	last := s.awaitFilled(other).Job.ID
	var wait func() output
	s.killAt(p, writer, d, func() { wait = s.user(other).start(command...) },
		func() bool { return other.runs(command[len(command)-1], last) })
	lists = d.files("lists")
	inspect := func() api.BackupJob {
		return inspector.job(inspector.Peers[0], api.BackupRequest{Kind: api.JobCheck,
			BackupPlace: api.BackupPlace{From: d.to, S3: d.s3}})
	}
	// A request of the dead peer may still take effect, and after some seconds the job goes on.
	if inspect().ProblemCount > 0 {
		if found := inspect(); found.ProblemCount > 0 {
			s.t.Errorf("after the kill the destination is damaged: %+v", found.Problems)
		}
	}
	if !p.dead {
		s.Restart(writer)
	}
	if out := wait(); out.code != 0 {
		s.t.Fatalf("%v after the kill: %+v", command, out)
	}
	if p.dead {
		s.Restart(writer)
	}
	s.AwaitReady(s.Peers...)
	return lists
}

// startInspector starts a cluster that only checks the destinations of others.
func startInspector(t *testing.T) *site {
	s := newSite(t, 1)
	s.found(1)
	return s
}

func killBackups(s *site, d *destination, killPoints []killPoint) {
	const packBytes = 16 << 20
	inspector, size := startInspector(s.t), testkit.Scaled(1, 2)*packBytes+1<<20
	s.add(s.Peers[0], []byte("in all snapshots"), "")
	s.backUp(s.Peers[0])
	s.reconfigure(1000*time.Hour, map[string]any{"keep_last": 3, "keep_daily": 0})
	for _, m := range killPoints {
		writer := s.chooseWriter(m)
		large := writer.mustAdd(s.t, testkit.RandomBytes(size), "cid-version=1")
		s.awaitHeld()
		before := d.files("packs")
		finished := s.interrupt(m, writer, d, inspector, "backup")

		packs, written := d.files("packs"), 0
		for _, name := range d.added("packs", before) {
			written += int(packs[name])
		}
		if written < size || written > size+size/100 {
			s.t.Errorf("the new packs have %d bytes for %d of content", written, size)
		}
		for list := range finished {
			name, whole := strings.CutSuffix(strings.TrimPrefix(list, "lists/"), ".list")
			if pack := "packs/" + name + ".car"; whole && before[pack] == 0 && packs[pack] == 0 {
				s.t.Errorf("the resumed backup has not used the finished %s", pack)
			}
		}
		if made := s.awaitFilled(writer).Latest; made.Roots != 2 || made.Lacking > 0 {
			s.t.Errorf("the latest snapshot is %+v", made)
		}
		s.expectIntact(writer)
		s.must(writer.RPC("pin/rm", large))
		s.collectAll()
	}
}

func killPrunes(s *site, d *destination, killPoints []killPoint) {
	inspector := startInspector(s.t)
	s.add(s.Peers[0], []byte("in all snapshots"), "")
	s.backUp(s.Peers[0])
	for i, m := range killPoints {
		s.reconfigure(1000*time.Hour, map[string]any{"keep_last": 100, "keep_daily": 0})
		writer := s.chooseWriter(m)
		for n := range 3 {
			cid := writer.mustAdd(s.t, fmt.Append(nil, "in one snapshot ", i, n), "")
			s.backUp(writer)
			s.must(writer.RPC("pin/rm", cid))
		}
		kept := s.backUp(writer).Snapshot.ID
		s.reconfigure(2000*time.Hour, map[string]any{"keep_last": 1})
		s.interrupt(m, writer, d, inspector, "backup", "prune")

		// One snapshot with its three parts, and one pack with its list.
		left := slices.Sorted(maps.Keys(d.files("")))
		if len(left) != 6 || !slices.Contains(left, "snapshots/"+kept+".json") {
			s.t.Errorf("the prune has left %q, want only the files of %s", left, kept)
		}
		s.expectIntact(writer)
	}
}

func killRestores(s *site, d *destination, killPoints []killPoint) {
	e := fillInventory(s)
	want := e.record()
	order := s.pinFillers(testkit.Scaled(1100, 4000)) // a restore commits 512 at a time
	s.backUp(s.Peers[0])
	pins, err := s.Peers[0].Allocations()
	s.must(nil, err)
	for _, m := range killPoints {
		s.loseAll()
		s.found(3)
		runner := s.choose(m)
		other := s.Others(runner)[0]
		s.killAt(m, runner, d, func() { s.user(runner).start("restore") }, func() bool {
			if m.pins == 0 {
				return other.runs(api.JobRestore, "")
			}
			_, err := other.Allocation(order[(len(order)-1)*m.pins/100])
			return err == nil
		})
		if !m.dead {
			s.Restart(runner)
		}
		ended := s.awaitBackups(other, "the job", func(b api.Backups) bool { return b.Job.Ended() })
		if ended.Job.State != api.JobDone || ended.Job.ProblemCount > 0 {
			s.t.Fatalf("the restore has ended with %+v", ended.Job)
		}
		if m.dead {
			s.Restart(runner)
		}
		s.AwaitReady(s.Peers...)
		s.awaitFilled(other)
		s.must(nil, s.allHeld())
		if got, err := other.Allocations(); err != nil || !maps.Equal(got, pins) {
			s.t.Errorf("the %d restored pins differ from the %d before: %v", len(got), len(pins), err)
		}
		e.expect("after the restore", want, 0)
	}
}

// pinFillers pins inline CIDs, and returns them in the order of a restore.
func (s *site) pinFillers(n int) (order []string) {
	s.must(nil, s.Peers[0].PinMany(func() (string, bool) {
		order = append(order, InlineCID(fmt.Sprint("filler ", len(order))))
		return fmt.Sprintf(`{"cid":%q}`, order[len(order)-1]), len(order) <= n
	}))
	return slices.SortedFunc(slices.Values(order[:n]), func(a, b string) int {
		return strings.Compare(cid.MustParse(a).KeyString(), cid.MustParse(b).KeyString())
	})
}
