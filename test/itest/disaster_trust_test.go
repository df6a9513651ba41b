package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// stripSnapshot returns the file of a snapshot with only the fields of release 0.4.
func stripSnapshot(t *testing.T, file []byte) []byte {
	var fields map[string]any
	err := json.Unmarshal(file, &fields)
	for _, name := range []string{"code", "secret_mark", "sizes", "concealed", "purged"} {
		delete(fields, name)
	}
	stripped, failure := json.Marshal(fields)
	if err := errors.Join(err, failure); err != nil {
		t.Fatal(err)
	}
	return stripped
}

// A restore refuses to disclose buckets that have become private since. Before it acts, it names
// the administrators in a snapshot that anybody may have edited.
func warnsBeforeRestoring(s *site, p *Peer, d *destination) {
	e := newInventory(s)
	s.must(p.post("/access/tokens", `{"name":"mallory","scopes":["admin"]}`))
	for _, bucket := range []string{"papers", "empty", "stays"} {
		e.mustS3("anna", "PUT /"+bucket, nil)
	}
	e.mustS3("anna", "PUT /papers/a", []byte("a salary"))
	public := s.backUp(p).Snapshot.ID
	u := s.user(p)
	u.must("s3", "private", "papers")
	u.must("s3", "private", "empty")
	u.fails("restore --force --snapshot "+public, "bucket empty became", "bucket papers became")
	u.must("backup", "--purge")
	last := s.backUp(p).Snapshot.ID
	file := filepath.Join(d.to, "snapshots", last+".json")
	data, err := os.ReadFile(file)
	s.must(nil, errors.Join(err, os.WriteFile(file, stripSnapshot(s.t, data), 0o600)))
	u.fails("backup check", last, "stripped")

	s.loseAll()
	s.found(1)
	u.fails("backup check", last, "stripped")
	u.fails("restore", last, "--unverified")
	u.fails("restore --pins-only", last, "--unverified")
	if out := u.run("", "restore", "--dry-run", "--unverified"); out.code != 0 ||
		!strings.Contains(out.stderr, `token "mallory"`) {
		s.t.Errorf("the dry run names no administrator: %+v", out)
	}
	for _, flag := range []string{"--dry-run", "--yes", "--pins-only", "--take-over"} {
		u.fails("restore "+flag+" --snapshot "+public, "private since: empty, papers;", "--allow-public")
	}
	j, err := s.client(p).RunBackupJob(s.t.Context(),
		api.BackupRequest{Kind: api.JobRestore, Snapshot: public}, func(api.BackupJob) {})
	if err != nil || j.State != api.JobFailed || !strings.Contains(j.Error, "--allow-public") {
		s.t.Errorf("the restore through the REST API: %+v, %v", j, err)
	}
	u.must("restore", "--wait", "--allow-public", "--snapshot", public)
}

// A cluster from copied disks leaves the destination to the original, until it restores from there.
func sparesTheOriginal(s *site, p *Peer, d *destination) {
	s.backUp(p)
	s.Stop(p)
	data, aside := filepath.Join(p.dir, "data"), filepath.Join(s.t.TempDir(), "copy")
	s.must(nil, os.CopyFS(aside, os.DirFS(data)))
	s.RestartReady(p)
	cid, _ := s.addInOwnPack(d, []byte("only the original has it"))
	before := d.files("")
	s.loseAll()
	s.must(nil, os.Rename(aside, data))
	s.RestartReady(p)
	u := s.user(p)
	u.fails("backup", "a copy", "--take-over")
	u.fails("backup prune", "a copy")
	d.expectUnchanged(before)
	u.must("restore", "--force", "--wait")
	s.must(p.Allocation(cid))
	s.backUp(p)
}

// Content comes back when its packs are readable again: with a new session in the same command,
// with a new key in the settings, or after a thaw.
func TestAStuckRestoreGoesOn(t *testing.T) {
	t.Parallel()
	d, store := newStore(t, storetest.Google())
	s := startSite(t, 1, d)
	p, content := s.Peers[0], []byte("comes back")
	cid := p.mustAdd(t, content, "")
	s.backUp(p)
	s.configure("api", "dial_networks", []string{"127.0.0.1"}) // the commands name the endpoint
	inSession := func(key string) *commandLine {
		store.AddKey(key, storetest.Secret, "session")
		return s.user(p, append(d.variables(), "AWS_ACCESS_KEY_ID="+key, "AWS_SESSION_TOKEN=session")...)
	}
	// A key ends when a pack is first read with it.
	endAtPacks := func(key string, end func(string)) {
		store.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			if strings.Contains(r.URL.Path, "/packs/") {
				end(key)
			}
			return false
		})
	}
	for _, row := range []struct {
		begin, mend func()
		says        string
	}{
		{func() {
			store.Archive("packs/")
			s.user(p).says("restore", "archive class")
		}, func() { store.Thaw("packs/") }, "archive class"},
		{func() {
			endAtPacks("first", store.Expire)
			inSession("first").must("restore", d.to)
		}, func() { inSession("second").must("restore", "--wait", d.to) }, "session has expired"},
		{func() {
			endAtPacks(storetest.Key, store.Revoke)
			s.user(p).must("restore")
		}, func() {
			store.AddKey("new", storetest.Secret, "")
			s.reconfigure(time.Hour, map[string]any{"s3_key": "new"})
		}, "refuses the key"},
	} {
		s.loseAll()
		s.found(1)
		row.begin()
		s.awaitBackups(p, fmt.Sprintf("the error %q", row.says), func(b api.Backups) bool {
			return len(b.Filling) == 1 && strings.Contains(b.Filling[0].Error, row.says)
		})
		row.mend()
		if b := s.awaitFilled(p); b.Job.ProblemCount > 0 {
			t.Errorf("after %q the restore has lost %+v", row.says, b.Job.Problems)
		}
		s.must(nil, p.hasDAG(cid))
	}
}

// Removed content shares a pack with a block whose only holder is down. A purge takes that block
// from the pack, and fails if it cannot.
func purgesOrFails(s *site, p *Peer, d *destination) {
	holder, neighbour := s.Peers[2], bytes.Repeat([]byte("neighbour"), 1000)
	s.reconfigure(0, map[string]any{"keep_last": 1, "keep_daily": 0})
	s.addOn(neighbour, holder)
	removed, pack := s.addInOwnPack(d, []byte("a salary"))
	s.must(p.RPC("pin/rm", removed))
	s.Stop(holder)
	s.AwaitReady(s.running()...)

	file := filepath.Join(d.to, pack)
	intact, err := os.ReadFile(file)
	rotten := bytes.Replace(intact, neighbour, bytes.ToUpper(neighbour), 1)
	s.must(nil, errors.Join(err, os.WriteFile(file, rotten, 0o600)))
	s.user(p).fails("backup --purge", "keeps packs with removed content")

	s.must(nil, os.WriteFile(file, intact, 0o600))
	if out := s.user(p).run("", "backup", "--purge"); out.code != 0 ||
		strings.Contains(out.stderr, "earlier snapshots") {
		s.t.Errorf("a purge that leaves one snapshot says %+v", out)
	}
	for name := range d.files("packs") {
		data, err := os.ReadFile(filepath.Join(d.to, name))
		if err != nil || bytes.Contains(data, []byte("a salary")) {
			s.t.Errorf("%s still has the removed content, %v", name, err)
		}
	}
	s.expectIntact(p)
	s.RestartReady(holder)
}
