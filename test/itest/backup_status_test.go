package itest

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// The status, the console and the metrics follow the backups. Only one member has the destination,
// and the last answer needs no leader.
func TestStatusFollowsBackups(t *testing.T) {
	t.Parallel()
	c := Start(t)
	first, writer := c.Peers[0], c.Peers[2]
	expect := func(path, want string) {
		t.Helper()
		page, err := first.Do(http.MethodGet, first.API+path)
		if err == nil {
			err = contains(string(page), want)
		}
		if err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
	c.awaitStatus("Backup  There is no complete backup. To get backups, set backup.to")
	expect("/overview", `"grade":"good"`)
	expect("/metrics", "\nunderlay_backup_age_seconds +Inf\n")

	obstacle := testkit.TempFile(t, "private-place", "")
	c.Stop(writer)
	writer.env = append(writer.env, "UNDERLAY_BACKUP_TO="+filepath.Join(obstacle, "backups"))
	c.RestartReady(writer)
	c.awaitStatus("There is no complete backup yet")
	c.add(first, []byte("worth a backup"), "cid-version=1")
	c.awaitStatus("! Backups are failing. There is no complete backup.")
	if seen, _ := first.Do(http.MethodGet, "/overview"); strings.Contains(string(seen), obstacle) {
		t.Errorf("the overview names the destination: %s", seen)
	}

	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	u := newUser(t)
	u.must("--api", first.API, "backup")
	c.awaitStatus("Backup  The last complete backup is from", "the system of peer3")
	u.says("--api "+first.API+" backup ls", "complete", "the system of peer3")
	c.expectMetricOnLeader(`underlay_cluster_alerts{kind="backup"} 0`)
	c.KillAll(c.Peers[1:]...)
	awaitNoLeader(t, first)
	c.awaitStatus("Backup  The last complete backup is from")
	expect("/ui/", "The last complete backup is from")
	expect("/metrics", "\nunderlay_backup_failing 0\n")
	c.RestartReady(c.Peers[1:]...)
}
