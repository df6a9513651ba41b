package itest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// The smaller promises of backups. Each row has a cluster, with an empty directory as destination.
func TestBackupPromises(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		peers int
		run   func(s *site, p *Peer, d *destination)
	}{
		"schedule":           {3, backsUpOnSchedule},
		"unreadable content": {3, savesTheRest},
		"new cluster":        {1, sparesForeignSnapshots},
		"damaged packs":      {1, namesDamage},
		"removed content":    {1, hidesRemovedContent},
		"one thing":          {1, restoresOneThing},
		"earlier snapshot":   {1, restoresEarlierSnapshot},
		"unmounted":          {1, waitsForTheDisk},
		"warnings":           {1, warnsBeforeRestoring},
		"copied disks":       {1, sparesTheOriginal},
		"purge":              {3, purgesOrFails},
		"stop":               {1, stopsBackup},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDirectory(t)
			s := startSite(t, row.peers, d)
			row.run(s, s.Peers[0], d)
		})
	}
}

func (s *site) expectServed(p *Peer, cid string, want []byte) {
	s.t.Helper()
	if got, err := p.Fetch("/ipfs/" + cid); err != nil || string(got) != string(want) {
		s.t.Errorf("%s serves %d wrong bytes of %s: %v", p.Name, len(got), cid, err)
	}
}

// addInOwnPack adds content, and backs it up. It returns the CID, and the new pack.
func (s *site) addInOwnPack(d *destination, content []byte) (cid, pack string) {
	s.t.Helper()
	before := d.files("packs")
	cid = s.Peers[0].mustAdd(s.t, content, "cid-version=1")
	s.backUp(s.Peers[0])
	return cid, d.added("packs", before)[0]
}

// The first backup starts by itself, at a limited rate. Later ones prune and check, also without
// the leader.
func backsUpOnSchedule(s *site, p *Peer, d *destination) {
	s.reconfigure(time.Hour, map[string]any{"rate": "1MB", "keep_last": 1, "keep_daily": 0,
		"check_every": "1s"})
	s.add(p, testkit.RandomBytes(1500_000), "")
	first := s.awaitBackups(p, "a backup",
		func(b api.Backups) bool { return b.Check != nil && b.Job.Ended() })
	// The ID has the time at which the content was copied.
	copied, err := time.Parse("20060102T150405.000Z", strings.Split(first.Latest.ID, "-")[0])
	s.must(nil, err)
	if took := copied.Sub(first.Latest.Taken); !first.Job.Scheduled || took < time.Second {
		s.t.Errorf("1.5 MB at 1 MB a second took %s: %+v", took, first.Job)
	}

	s.Kill(s.Leader())
	s.AwaitReady(s.running()...)
	p = s.running()[0]
	s.reconfigure(time.Second, nil)
	later := s.awaitBackups(p, "another backup",
		func(b api.Backups) bool { return b.Check.At.After(first.Check.At) })
	if _, kept := d.files("snapshots")["snapshots/"+first.Latest.ID+".json"]; kept ||
		!later.Latest.Complete || later.Check.Packs != 1 || later.Check.Damaged > 0 {
		s.t.Errorf("the first snapshot is kept: %t; the latest is %+v, and the check %+v", kept,
			later.Latest, later.Check)
	}
}

// A pin that nobody has makes the snapshot incomplete, and so does a holder that is down.
func savesTheRest(s *site, p *Peer, d *destination) {
	s.add(p, testkit.RandomBytes(600_000), "")
	s.backUp(p)
	packs := d.files("packs")
	if again := s.backUp(p); again.Read != 0 || len(d.added("packs", packs)) > 0 {
		s.t.Errorf("the backup of an unchanged cluster has read or written content: %+v", again)
	}
	nowhere := missingCIDOf("nowhere")
	s.must(p.Do(http.MethodPost, "/pins/"+nowhere+"?name=wanted"))
	u := s.user(p)
	u.fails("backup", nowhere, "wanted", "incomplete: lacks 1 root", "the rest is saved")
	u.fails("backup check", "incomplete: lacks 1 root")
	u.says("backup ls", "incomplete: lacks 1 root")
	u.says("restore --force --dry-run", "incomplete: it lacks 1 root")
	Eventually(s.t, time.Minute, func() error {
		return contains(u.run("", "status").stdout, "! The latest backup is incomplete")
	})
	s.must(p.Do(http.MethodDelete, "/pins/"+nowhere))
	complete := s.backUp(p).Snapshot.ID

	holder := s.Peers[2]
	single := holder.mustAdd(s.t, []byte("one copy"), "pin=false")
	s.must(holder.Do(http.MethodPost, "/pins/"+single+"?replication=1&user-allocations="+holder.ID))
	s.add(p, testkit.RandomBytes(100_000), "")
	s.awaitHeld()
	s.Kill(holder)
	s.AwaitReady(s.running()...)
	u.fails("backup", single, "not all members have answered", "incomplete")
	b := s.awaitFilled(p)
	if b.Complete.ID != complete || b.Latest.Lacking != 1 || b.Latest.Written < 100_000 {
		s.t.Errorf("the latest snapshot is %+v, and the latest complete one %+v", b.Latest, b.Complete)
	}
	s.RestartReady(holder)
	Eventually(s.t, time.Minute, func() error {
		if j := s.job(p, api.BackupRequest{Kind: api.JobBackup}); j.ProblemCount > 0 {
			return fmt.Errorf("the snapshot lacks %+v", j.Problems)
		}
		return nil
	})
	s.expectIntact(p)
}

// A new cluster changes nothing in the destination, until it has restored or taken over.
func sparesForeignSnapshots(s *site, p *Peer, d *destination) {
	s.must(p.RPC("key/gen", "sealed with the secret"))
	s.addInOwnPack(d, []byte("first"))
	s.addInOwnPack(d, []byte("second"))
	before := d.files("")
	s.loseAll()
	s.configure("cluster", "secret", strings.Repeat("0f", 32))
	s.found(1)
	u := s.user(p)
	u.fails("restore", "another cluster secret")
	u.says("restore --pins-only --dry-run", "would restore 2 pins")
	s.awaitFilled(p)
	if pins, err := p.Allocations(); err != nil || len(pins) > 0 {
		s.t.Errorf("the refused restore has left %v, %v", pins, err)
	}

	p.mustAdd(s.t, []byte("new"), "")
	s.reconfigure(time.Second, map[string]any{"keep_last": 1, "keep_daily": 0})
	s.awaitBackups(p, "a refusal",
		func(b api.Backups) bool { return strings.Contains(b.Failure, "another cluster") })
	s.reconfigure(0, nil)
	u.fails("backup", "another cluster", "--take-over")
	u.fails("backup prune", "another cluster")
	u.must("backup", "check")
	d.expectUnchanged(before)

	u.must("backup", "--take-over")
	if s.backUp(p); s.expectIntact(p) != 1 {
		s.t.Errorf("the earlier snapshots have not expired: %v", d.files("snapshots"))
	}
}

// A restore and a check name a damaged and a missing pack, with their content. A backup heals both.
func namesDamage(s *site, p *Peer, d *destination) {
	content := testkit.RandomBytes(600_000)
	intact, _ := s.addInOwnPack(d, content)
	flipped, damaged := s.addInOwnPack(d, []byte("a bit of it flips"))
	gone, missing := s.addInOwnPack(d, testkit.RandomBytes(600_000))
	pack, err := os.ReadFile(filepath.Join(d.to, damaged))
	s.must(nil, err)
	pack[len(pack)-1] ^= 1
	s.must(nil, os.WriteFile(filepath.Join(d.to, damaged), pack, 0o600))
	s.must(nil, os.Remove(filepath.Join(d.to, missing)))

	fresh := startInspector(s.t)
	q := fresh.Peers[0]
	release := d.withhold(damaged) // its damage shows late, after other jobs
	restore := fresh.user(q).start("restore", "--wait", d.to)
	fresh.awaitBackups(q, "the state",
		func(b api.Backups) bool { return b.Job != nil && b.Job.Ended() })
	for range 2 {
		fresh.user(q).fails("backup check "+d.to, damaged)
	}
	release()
	expectFailure(s.t, "restore", restore(), flipped, damaged, gone, missing, "the rest is restored")
	s.must(nil, q.hasDAG(intact))
	fresh.expectServed(q, intact, content)

	u := s.user(p)
	u.fails("backup check", flipped, damaged, gone, missing, "2 damaged files, 2 items lost")
	s.backUp(p)
	u.must("backup", "check")
	fresh.user(q).must("restore", "--wait", "--force", d.to)
	fresh.must(nil, fresh.allHeld())
}

// The packs also have content that was removed or made private before the snapshot. A restored
// cluster does not serve it. Only `backup stop --force` ends the reading from the destination.
func hidesRemovedContent(s *site, p *Peer, d *destination) {
	_, withheld := s.addInOwnPack(d, []byte("keeps the restore going"))
	e := newInventory(s)
	e.mustS3("anna", "PUT /photos", nil)
	e.mustS3("anna", "PUT /photos/a", []byte("made private"))
	object, removed := testkit.BlockCID("made private"), p.mustAdd(s.t, []byte("removed"), "")
	s.expectServed(p, object, []byte("made private"))
	content := testkit.RandomBytes(10_000)
	stays, _ := s.addInOwnPack(d, content)
	s.must(p.RPC("pin/rm", removed))
	s.must(p.post("/buckets/photos/kind?collect=true", `{"kind":"private"}`))
	Eventually(s.t, time.Minute, func() error {
		bucket, err := s.client(p).Bucket(s.t.Context(), "photos")
		if err == nil && bucket.Changing != nil {
			err = fmt.Errorf("the bucket is changing: %+v", bucket.Changing)
		}
		return err
	})
	s.backUp(p)

	s.loseAll()
	s.configure("gateway", "pinned_only", true)
	s.found(1)
	d.withhold(withheld)
	u := s.user(p)
	u.must("restore")
	s.expectServed(p, stays, content)
	if got := e.mustS3("anna", "GET /photos/a", nil); got.body != "made private" {
		s.t.Errorf("the private object has %q", got.body)
	}
	for _, cid := range []string{object, removed} {
		_, gateway := p.Fetch("/ipfs/" + cid)
		if _, api := p.RPC("block/get", cid, "timeout=300ms"); gateway == nil || api == nil {
			s.t.Errorf("%s is served: gateway: %v, API: %v", cid, gateway, api)
		}
	}
	if out := u.run("", "backup", "ls"); !strings.Contains(out.stderr, "the holders are filling up") {
		s.t.Errorf("underlay backup ls: %+v", out)
	}
	u.fails("backup stop", "--force")
	if _, err := p.Do(http.MethodDelete, "/backups/jobs"); !isStatus(err, http.StatusConflict) {
		s.t.Errorf("a stop without force: %v", err)
	}
	u.must("backup", "stop", "--force")
	s.awaitFilled(p)
}

// A name, a bucket and a pin come back one by one, after they were deleted and collected.
func restoresOneThing(s *site, p *Peer, d *destination) {
	e := newInventory(s)
	anna, content := e.as("anna"), testkit.RandomBytes(600_000)
	pin, other := anna.mustAdd(s.t, content, ""), anna.mustAdd(s.t, []byte("stays deleted"), "")
	page := anna.mustAdd(s.t, []byte("a page"), "")
	s.must(anna.post("/names/shop", `{"cid":"`+page+`"}`))
	s.must(anna.RPC("pin/rm", page))
	e.mustS3("anna", "PUT /photos", nil)
	e.mustS3("anna", "PUT /photos/a", []byte("a photo"))
	s.backUp(p)
	s.must(anna.RPC("pin/rm", pin, other))
	s.must(anna.Do(http.MethodDelete, "/names/shop"))
	e.mustS3("anna", "DELETE /photos/a", nil)
	e.mustS3("anna", "DELETE /photos", nil)
	s.add(p, []byte("newer than the snapshot"), "")
	Eventually(s.t, time.Minute, func() error {
		s.collectAll()
		for _, cid := range []string{pin, page, testkit.BlockCID("a photo")} {
			if p.hasDAG(cid) == nil {
				return fmt.Errorf("%s is not collected", cid)
			}
		}
		return nil
	})

	u := s.user(p)
	u.fails("restore --bucket none", "none")
	for _, part := range []string{"--pin=" + pin, "--name=shop", "--bucket=photos"} {
		u.must("restore", "--wait", part)
	}
	d.remove()
	s.expectServed(p, pin, content)
	s.expectServed(p, page, []byte("a page"))
	s.must(anna.Allocation(pin))
	s.must(anna.Do(http.MethodGet, "/names/shop"))
	if got := e.mustS3("anna", "GET /photos/a", nil); got.body != "a photo" {
		s.t.Errorf("the object has %q", got.body)
	}
	if _, err := p.Allocation(other); !isStatus(err, http.StatusNotFound) || p.hasDAG(other) == nil {
		s.t.Errorf("another deleted pin is back: %v", err)
	}
}

// Only an administrator may use the backups. The audit log says who has restored a snapshot.
func restoresEarlierSnapshot(s *site, p *Peer, d *destination) {
	first, _ := s.addInOwnPack(d, []byte("first"))
	earlier := s.awaitFilled(p).Latest.ID
	s.must(p.RPC("pin/rm", first))
	second, _ := s.addInOwnPack(d, []byte("second"))
	s.collectAll()

	client := mustToken(s.t, p, `"add", "pin"`)
	for _, route := range []string{"GET /backups", "POST /backups/snapshots", "POST /backups/jobs",
		"DELETE /backups/jobs", "POST /backups/stop", "POST /backups/take-over",
		"GET /backups/problems"} {
		method, path, _ := strings.Cut(route, " ")
		for token, want := range map[string]int{"": 401, client: 403} {
			if status, err := p.Try(method, path, token); err != nil || status != want {
				s.t.Errorf("%s: status %d, %v, want %d", route, status, err, want)
			}
		}
	}

	var dora struct{ Token, Account string }
	p.postFor(s.t, "/access/tokens", `{"name":"dora","for":"dora","scopes":["admin"]}`, &dora)
	u := s.user(p)
	u.fails("restore --snapshot 1999", "no snapshot 1999")
	u.fails("restore --snapshot "+earlier, "force")
	u.must("restore", "--token", dora.Token, "--force", "--wait", "--snapshot", earlier)
	if pins, err := p.Allocations(); err != nil || pins[first] == "" || pins[second] != "" {
		s.t.Errorf("got the pins %v, %v; want only %s", pins, err, first)
	}
	s.must(nil, p.hasDAG(first))
	if log := s.auditLog(); !slices.ContainsFunc(log, func(e api.AuditEntry) bool {
		return e.Account == dora.Account && strings.Contains(e.Detail, "restore at "+d.to)
	}) {
		s.t.Errorf("the audit log does not name %s: %+v", dora.Account, log)
	}
	if s.backUp(p); s.expectIntact(p) != 3 {
		s.t.Errorf("the cluster does not continue its backups: %v", d.files("snapshots"))
	}
}

func stopsBackup(s *site, p *Peer, d *destination) {
	u := s.user(p)
	s.backUp(p)
	s.add(p, testkit.RandomBytes(600_000), "")
	s.reconfigure(time.Hour, map[string]any{"rate": "1KB"})
	before, backup := d.files(""), u.start("backup")
	s.awaitBackups(p, "the backup",
		func(b api.Backups) bool { return b.Job.Step == "copying content" })
	u.must("backup", "stop")
	if out := backup(); out.code == 0 || !strings.Contains(out.stderr, "was stopped") {
		s.t.Errorf("the stopped command: %+v", out)
	}
	u.fails("backup stop", "no job is running")
	d.expectUnchanged(before)
	s.reconfigure(0, map[string]any{"rate": "0"})
	s.backUp(p)
}

// A directory that vanishes is not created again by a backup. A restore waits for its return.
func waitsForTheDisk(s *site, p *Peer, d *destination) {
	cid, pack := s.addInOwnPack(d, []byte("on the disk"))
	aside := filepath.Join(s.t.TempDir(), "unmounted")
	s.must(nil, os.Rename(d.to, aside))
	s.user(p).fails("backup", d.to, "mount it", "--take-over")
	s.user(p).fails("backup ls", d.to, "does not exist")
	s.must(nil, os.Rename(aside, d.to))

	s.loseAll()
	s.found(1)
	release := d.withhold(pack)
	s.user(p).must("restore", "--take-over")
	s.must(nil, os.Rename(d.to, aside))
	s.awaitBackups(p, "the error", func(b api.Backups) bool {
		return len(b.Filling) == 1 && strings.Contains(b.Filling[0].Error, "is gone")
	})
	s.must(nil, os.Rename(aside, d.to))
	release()
	if b := s.awaitFilled(p); b.Job.ProblemCount > 0 {
		s.t.Errorf("the restore has lost %+v", b.Job.Problems)
	}
	s.must(nil, p.hasDAG(cid))
	s.backUp(p)
	d.remove()
	s.user(p).must("backup", "--take-over")
}
