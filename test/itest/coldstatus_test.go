package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// coldStory is an operator's view of a cluster whose place is a directory.
type coldStory struct {
	*Cluster
	user    *commandLine
	place   string
	content []byte // larger than a disk
	cid     string
}

const coldStoryDisk = 12 << 20

func coldStoryEnv() []string {
	return []string{"UNDERLAY_TEST_COLD_ROUND=30s", "UNDERLAY_TEST_COLD_PACK_SIZE=1MiB"}
}

func (p *Peer) hasMetric(pattern string) error {
	text, err := p.impatient(TimeLimit(3*time.Second)).Do(http.MethodGet, p.API+"/metrics")
	if !regexp.MustCompile(pattern).Match(text) {
		return fmt.Errorf("the metrics of %s lack %s: %v", p.Name, pattern, err)
	}
	return nil
}

// coldOf waits until the first peer's overview has a report of p that passes a check.
func (c *Cluster) coldOf(p *Peer, ok func(api.PeerOverview) bool) (report api.PeerOverview) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error {
		var o api.Overview
		if err := c.Peers[0].get("/overview", &o); err != nil {
			return err
		}
		if report, _ = o.Peer(p.ID); report.Cold == nil || !ok(report) {
			return fmt.Errorf("%s reports %+v and %+v", p.Name, report.Disk, report.Cold)
		}
		return nil
	})
	return report
}

func isUploading(p api.PeerOverview) bool { return p.Cold.Doubt == "" && p.Space() == p.Disk }

func TestOperatorSeesColdPacks(t *testing.T) {
	t.Parallel()
	s := coldStory{place: filepath.Join(t.TempDir(), "cold"),
		content: testkit.RandomBytes(3 * coldStoryDisk / 2)}
	testkit.Must(t, os.Mkdir(s.place, 0o700))
	s.Cluster = startWithEnv(t, coldStoryEnv(), "--config", settingsFile(t,
		fmt.Sprintf("storage: {max: %dB, cold: %q, cold_max: 128MiB}", coldStoryDisk, s.place)))
	s.user = newUser(t)
	s.user.env = append(s.user.env, "UNDERLAY_API="+s.Peers[0].API)
	for _, p := range s.Peers {
		s.coldOf(p, isUploading)
	}
	Eventually(t, time.Minute, func() error { return s.expectSize(128 << 20) })
	s.cid = s.add(s.Peers[0], s.content, "cid-version=1")
	s.seesPacks()
	s.changesLimit()
	s.seesOutage()
	s.removesStore()
}

// expectSize checks the size in the first peer's repo stat.
func (s coldStory) expectSize(bytes uint64) error {
	stat, err := s.Peers[0].RPC("repo/stat", "size-only=true")
	return errors.Join(err, contains(stat, fmt.Sprintf(`"StorageMax":%d`, bytes)))
}

func (s coldStory) seesPacks() {
	p := s.Peers[0]
	own := s.coldOf(p, func(p api.PeerOverview) bool { // an overview may be older than the add
		return p.Disk.Used >= uint64(len(s.content)) && p.Cold.Waiting == 0
	})
	if c := own.Cold; c.Bytes < coldStoryDisk || c.DiskMax != coldStoryDisk ||
		c.DiskUsed > c.DiskMax {
		s.t.Errorf("got %+v and %+v for %d bytes", own.Disk, c, len(s.content))
	}
	s.awaitStatus("iB in "+s.place+", listed ", "TO UPLOAD", "of 12.0 MiB", "of 128.0 MiB")
	s.user.says("cold ls", own.Cold.Store, "in use", p.Name)
	page, err := p.Do(http.MethodGet, p.API+"/ui/")
	testkit.Must(s.t, errors.Join(err, contains(string(page), "iB in cold packs"),
		p.hasMetric(`underlay_cold_request_bytes_total\{kind="put"\} [1-9]`),
		p.hasMetric(`underlay_cold_bytes [1-9]`)))
	var checked [2]api.BlockCheck
	for i, flag := range []string{"--cold=false", "--cold"} {
		text := s.user.must("verify", "--json", flag, p.Name)
		testkit.Must(s.t, json.Unmarshal([]byte(text), &checked[i]))
	}
	// A directory is verified like a disk, so both read all content, and neither reads it twice.
	if n := checked[1].Checked; n != checked[0].Checked || int(n) < len(s.content) ||
		checked[1].Damaged > 0 {
		s.t.Errorf("verify gives %+v, and with --cold %+v", checked[0], checked[1])
	}
}

func (s coldStory) changesLimit() {
	s.Reconfigure(s.Peers[0], "storage", "cold_max", "1PiB")
	s.coldOf(s.Peers[0], func(p api.PeerOverview) bool { // the volume is smaller
		return p.Cold.Bounded && p.Cold.Max < 1<<50 && p.Disk.Free < 1<<49 && isUploading(p)
	})
	s.Reconfigure(s.Peers[0], "storage", "cold_max", "96MiB")
	Eventually(s.t, time.Minute, func() error { return s.expectSize(96 << 20) })
}

// seesOutage takes the directory away. Only the room shrinks, and nothing delays a rolling update.
func (s coldStory) seesOutage() {
	testkit.Must(s.t, os.Rename(s.place, s.place+".away"))
	for _, p := range s.Peers {
		s.coldOf(p, func(p api.PeerOverview) bool {
			return p.Cold.Doubt != "" && p.Disk.Free < coldStoryDisk
		})
		testkit.Must(s.t, errors.Join(health(p), p.hasMetric(`underlay_cold_in_doubt 1`)))
	}
	s.awaitStatus("The cold copies of "+s.Peers[1].Name+" do not count", s.place)
	if text := s.user.must("status"); strings.Contains(text, "is nearly full") {
		s.t.Errorf("the status takes an outage for a full store:\n%s", text)
	}
	s.awaitCaution("")
	testkit.Must(s.t, s.expectSize(96<<20))
	s.user.fails("cold ls", "cannot list "+s.place)
	testkit.Must(s.t, os.Rename(s.place+".away", s.place))
	for _, p := range s.Peers {
		s.coldOf(p, isUploading)
	}
}

// keepsRecentStore checks that a store with a new token is safe. It then makes the token old.
func (s coldStory) keepsRecentStore(store string) {
	dir := filepath.Join(s.place, store, "tokens")
	setToken := func(at time.Time) {
		name := fmt.Sprint(at.Unix(), "-", store)
		testkit.Must(s.t, os.RemoveAll(dir))
		testkit.WriteTree(s.t, dir, map[string]string{name: ""})
		testkit.Must(s.t, os.Chtimes(filepath.Join(dir, name), at, at))
	}
	setToken(time.Now().Add(time.Hour)) // it stays recent, however slow the test is
	Eventually(s.t, time.Minute, func() error {
		return contains(s.user.run("", "cold", "rm", "--force", store).stderr, "try again at")
	})
	s.user.says("cold ls", "recently used")
	testkit.Must(s.t, s.Peers[1].hasMetric(`underlay_cold_unused_stores 0`))
	setToken(time.Now().Add(-time.Hour))
}

func (s coldStory) removesStore() {
	p := s.Peers[2]
	store := s.coldOf(p, isUploading).Cold.Store
	s.user.fails("cold rm --force "+store, "the member "+p.Name+" uses it")
	s.user.fails("cold rm --force ..", "")
	s.Stop(p)
	Eventually(s.t, time.Minute, func() error {
		return contains(s.user.run("", "cold", "rm", "--force", "0123").stderr, "does not answer")
	})
	s.user.must("peers", "rm", "--force", p.Name)
	s.keepsRecentStore(store)
	Eventually(s.t, time.Minute, func() error {
		return contains(s.user.run("", "cold", "ls").stdout, "unused")
	})
	s.awaitStatus("No member uses these cold stores, which still take space: " + store)
	Eventually(s.t, time.Minute, func() error {
		return contains(s.user.run("", "cold", "rm", store).stderr, "--force")
	})
	s.user.fails("cold rm --force 0123", "no place has it")
	s.user.must("cold", "rm", "--force", store)
	if left, err := os.ReadDir(s.place); err != nil || len(left) != 2 {
		s.t.Errorf("the place has %v, want the stores of two members: %v", left, err)
	}
	testkit.Must(s.t, s.Peers[1].hasMetric(`underlay_cold_unused_stores 0`))
	if got, err := s.Peers[1].Fetch("/ipfs/" + s.cid); err != nil || !bytes.Equal(got, s.content) {
		s.t.Errorf("got %d of %d bytes: %v", len(got), len(s.content), err)
	}
}

func TestColdPlaceIsNotTheOwnS3(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1")
	p := c.Peers[0]
	user, key := c.asAdmin()
	c.Stop(p)
	changeSettings(t, p, func(settings map[string]any) {
		for name, value := range map[string]string{"cold": "s3://bucket/cold", "s3_endpoint": p.S3,
			"s3_key": key.ID, "s3_secret": key.Secret} {
			set(settings, "storage", name, value)
		}
	})
	c.RestartReady(p)
	Eventually(t, time.Minute, func() error {
		return contains(user.must("status"), "a key of this cluster's own S3")
	})
	for _, args := range []string{"status --json", "cold ls"} {
		if out := user.run("", strings.Fields(args)...); strings.Contains(out.stdout+out.stderr,
			key.Secret) {
			t.Errorf("%s shows the secret", args)
		}
	}
}
