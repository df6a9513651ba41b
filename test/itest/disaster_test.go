package itest

import (
	"bytes"
	"context"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// disaster is a row of TestLoseEveryMachine.
type disaster struct {
	destination   func(*testing.T) *destination
	before, after int // numbers of peers
	// oneSees gives the destination to the last peer only, and two copies to each pin.
	oneSees bool
}

// A cluster with one of everything is backed up while a client writes, and loses all its machines.
// New peers have only the secret and the destination. After one command they give the same answers.
func TestLoseEveryMachine(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]disaster{
		"directory":             {newDirectory, 3, 3, false},
		"bucket":                {newLockedBucket, 3, 3, false},
		"directory of one peer": {newDirectory, 5, 4, true},
	} {
		if name == "directory" && !testkit.FaultMode() { // the other rows cover its destination and its shape
			continue
		}
		t.Run(name, func(t *testing.T) { t.Parallel(); row.run(t) })
	}
}

func (row disaster) run(t *testing.T) {
	d, s := row.destination(t), newSite(t, row.before)
	if row.oneSees { // content below a pin then needs the restored gateway key
		s.configure("gateway", "without_key", "pins")
	}
	row.start(s, d, row.before, 0)
	s.use(mustToken(t, s.Peers[0], `"admin"`))
	if row.oneSees {
		s.must(s.Peers[0].post("/replication", `{"copies":{"min":2,"max":2}}`))
	}
	late := s.Peers[0].mustAdd(t, []byte("has a pack of its own"), "cid-version=1")
	s.backUp(s.Peers[0])
	pack := d.added("packs", nil)[0]
	e := fillInventory(s)
	secret := strings.Repeat("7a", 32)
	s.must(s.Peers[0].post("/secret", `{"secret":"`+secret+`"}`))
	want, audit := e.record(), s.auditLog()
	w := e.backUpWhileWriting()

	s.loseAll()
	s.configure("cluster", "secret", secret)
	s.use("")
	row.start(s, d, row.after, time.Hour)
	release := d.withhold(pack) // the holders cannot finish
	began, restore := time.Now(), s.user(s.Peers[0]).start("restore", "--take-over", "--wait")
	s.use(e.tokens[""])
	s.awaitBackups(s.Peers[1], "the state",
		func(b api.Backups) bool { return b.Job != nil && b.Job.Ended() })
	s.must(s.Peers[1].Fetch("/ipfs/" + e.large))
	t.Logf("FIGURE from the restore command to a file from the gateway: %s", time.Since(began))
	early := maps.Clone(want)
	delete(early, query{"", "rpc dag/export?arg=" + late})
	e.expect("while the holders fill up", early, 0)
	w.expectRestored()
	s.awaitBackups(s.Peers[0], "the unreadable pack", func(b api.Backups) bool {
		return len(b.Filling) == 1 && strings.Contains(b.Filling[0].Error, pack)
	})
	s.backUp(s.Peers[0]) // the new cluster continues the backups, and they are complete

	release()
	if out := restore(); out.code != 0 {
		t.Fatalf("restore: %+v", out)
	}
	d.remove()
	s.must(nil, s.allHeld())
	s.collectAll()
	if row.oneSees {
		s.Kill(s.Peers[row.after-1]) // every byte has a second copy
		s.AwaitReady(s.running()...)
	}
	e.expect("without the destination", want, 1)
	w.expectRestored()
	e.finishUploads()
	now := s.auditLog()
	for _, entry := range audit {
		if !slices.Contains(now, entry) {
			t.Errorf("the audit log lacks %+v", entry)
		}
	}
}

// start starts new peers with the destination.
func (row disaster) start(s *site, d *destination, peers int, every time.Duration) {
	section := d.settings()
	section["every"], section["check_every"] = every.String(), "0s"
	section["rate"] = "4MB" // clients have time to write
	for i, p := range s.machines {
		changeSettings(s.t, p, func(all map[string]any) {
			if all["backup"] = section; row.oneSees && i != peers-1 {
				delete(all, "backup")
			}
		})
	}
	s.found(peers)
}

// auditLog returns the audit log without the changes of pins, and without IDs.
func (s *site) auditLog() []api.AuditEntry {
	s.t.Helper()
	p := s.running()[0]
	entries, err := s.client(p).AuditLog(s.t.Context(), api.AuditQuery{Since: "0", NoPins: true})
	s.must(nil, err)
	for i := range entries {
		entries[i].ID = "" // it has the place in the log of one cluster
	}
	return entries
}

// scribe is the account that writes during a backup.
const scribe = "writer"

// writes is a client that writes numbered items. Each is a pin, an object and a file.
type writes struct{ *inventory }

// The first items are deleted during the backup. Some others exist before it.
const doomedItems, earlyItems, mostItems = 8, 12, 150

func itemContent(item string) []byte { return bytes.Repeat([]byte(item+". "), 1000) }

func (w *writes) write(n int) error {
	p, name := w.as(scribe), fmt.Sprint(n)
	if _, err := p.Add(itemContent("pin "+name), "pin-name="+name); err != nil {
		return err
	}
	if err := w.object("PUT /writer/"+name, itemContent("object "+name)); err != nil {
		return err
	}
	return p.WriteFile("/"+name, itemContent("file "+name))
}

func (w *writes) object(request string, body []byte) error {
	answer, err := w.as(scribe).signedS3(w.keys[scribe], request, body)
	if err == nil && answer.status >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %w", request, &StatusError{answer.status, answer.body})
	}
	return err
}

// backUpWhileWriting backs up from the command line. Meanwhile a client writes, and content in
// the state of the backup is deleted and collected.
func (inv *inventory) backUpWhileWriting() *writes {
	w := &writes{inventory: inv}
	inv.mustS3(scribe, "PUT /writer", nil)
	for n := range earlyItems {
		inv.must(nil, w.write(n))
	}
	doomed := w.pins()
	ctx, stop := context.WithCancel(inv.t.Context())
	defer stop()
	var g errgroup.Group
	g.Go(func() (err error) {
		for n := earlyItems; n < mostItems && ctx.Err() == nil && err == nil; n++ {
			err = w.write(n)
		}
		return err
	})
	last := inv.awaitFilled(inv.Peers[0]).Job.ID
	backup := inv.user(inv.Peers[0]).start("backup")
	inv.awaitBackups(inv.Peers[0], "the backup", func(b api.Backups) bool { return b.Job.ID != last })
	for n := range doomedItems {
		name := fmt.Sprint(n)
		inv.must(inv.as(scribe).RPC("pin/rm", doomed[name]))
		inv.must(inv.as(scribe).RPC("files/rm", "/"+name))
		inv.must(nil, w.object("DELETE /writer/"+name, nil))
	}
	inv.collectAll()
	out := backup()
	stop()
	if err := g.Wait(); err != nil || out.code != 0 || !strings.HasSuffix(out.stdout, " complete\n") {
		inv.t.Fatalf("writes: %v; backup: %+v", err, out)
	}
	return w
}

// pins returns the CIDs of the writer's pins by their names.
func (w *writes) pins() map[string]string {
	all, err := w.as(scribe).statuses("")
	w.must(nil, err)
	cids := make(map[string]string)
	for _, pin := range all {
		if _, err := strconv.Atoi(pin.Name); err == nil { // objects have other names
			cids[pin.Name] = pin.Cid
		}
	}
	return cids
}

// expectRestored checks that the early items are there, and that all listed ones have their bytes.
func (w *writes) expectRestored() {
	p, got := w.as(scribe), make(map[string]string)
	keep := func(item, content string, err error) {
		if got[item] = content; err != nil {
			w.t.Fatalf("%s is listed, but: %v", item, err)
		}
	}
	for name, cid := range w.pins() {
		content, err := p.Fetch("/ipfs/" + cid)
		keep("pin "+name, string(content), err)
	}
	var objects struct {
		Keys []string `xml:"Contents>Key"`
	}
	w.must(nil, xml.Unmarshal([]byte(w.mustS3(scribe, "GET /writer", nil).body), &objects))
	for _, name := range objects.Keys {
		keep("object "+name, w.mustS3(scribe, "GET /writer/"+name, nil).body, nil)
	}
	var files struct{ Entries []struct{ Name string } }
	p.postFor(w.t, p.API+"/api/v0/files/ls", "", &files)
	for _, file := range files.Entries {
		content, err := p.ReadFile("/" + file.Name)
		keep("file "+file.Name, content, err)
	}
	for n := doomedItems; n < earlyItems; n++ {
		for _, kind := range []string{"pin", "object", "file"} {
			if got[fmt.Sprint(kind, " ", n)] == "" {
				w.t.Errorf("%s %d was acknowledged before the backup, and is lost", kind, n)
			}
		}
	}
	for item, content := range got {
		if content != string(itemContent(item)) {
			w.t.Errorf("%s has %d wrong bytes", item, len(content))
		}
	}
}
