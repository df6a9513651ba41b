package s3test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// tool returns a function that runs a client with the variables that `underlay s3 key create`
// prints, but through the balancer.
func (c *cluster) tool(t *testing.T, name string, env ...string) func(...string) (string, error) {
	printed := strings.NewReplacer("export ", "", "'", "", c.Peers[0].S3, c.url).
		Replace(c.createKey(t, "-q"))
	path := testkit.Program(t, name, name)
	env = append(env, strings.Fields(printed)...)
	return func(args ...string) (string, error) { return run(t, env, path, args...) }
}

func TestTools(t *testing.T) {
	for _, kind := range []string{api.OnIPFS, api.Private} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := start(t, "s3: {buckets: "+kind+"}")
			t.Run("rclone", func(t *testing.T) { syncTwice(t, c) })
			same(t, "the kind", must(c.api.Bucket(t.Context(), "synced"))(t).Kind, kind)
			t.Run("restic", func(t *testing.T) { backUpWhileKilled(t, c) })
		})
	}
}

// syncTwice syncs S3_FILES files.
func syncTwice(t *testing.T, c *cluster) {
	rclone := c.tool(t, "rclone", "RCLONE_S3_PROVIDER=Other", "RCLONE_S3_ENV_AUTH=true",
		"RCLONE_S3_ENDPOINT="+c.url, "RCLONE_TRANSFERS=64", "RCLONE_CHECKERS=64", "RCLONE_RETRIES=1")
	files := make(map[string][]byte)
	for i := range testkit.EnvInt(t, "S3_FILES", 100) {
		files[fmt.Sprintf("folder %d/file+é%d", i%37, i)] = testkit.RandomBytes(i % 2000)
	}
	dir := testkit.TempTree(t, files)
	for _, step := range []struct{ command, want string }{
		{"sync", fmt.Sprintf("%d / %[1]d, 100%%", len(files))}, {"sync", "nothing to transfer"},
		{"check", fmt.Sprintf(" %d matching files", len(files))},
	} {
		began := time.Now()
		if out := must(rclone(step.command, "-v", dir, ":s3:synced"))(t); !strings.Contains(out,
			step.want) {
			t.Fatalf("rclone %s: got %s, want %q", step.command, out[max(0, len(out)-2000):], step.want)
		}
		t.Logf("%s of %d files: %s", step.command, len(files), time.Since(began))
	}
}

// backUpWhileKilled kills the leader during a backup of S3_MIB MiB.
func backUpWhileKilled(t *testing.T, c *cluster) {
	restic := c.tool(t, "restic", "RESTIC_PASSWORD=password", "RESTIC_REPOSITORY=s3:"+c.url+"/restic",
		"RESTIC_PACK_SIZE=4")
	size, leader := testkit.EnvInt(t, "S3_MIB", 16)<<20, must(c.api.Overview(t.Context()))(t).Leader
	kept := testkit.RandomBytes(size / 2)
	dir := testkit.TempTree(t, map[string][]byte{"kept": kept,
		"dropped": testkit.RandomBytes(size / 2)})
	must(restic("init"))(t)
	done := make(chan error, 1)
	go func() { // the limit leaves four seconds for the kill
		_, err := restic("backup", "--limit-upload", fmt.Sprint(size>>12), "-o", "s3.connections=2", dir)
		done <- err
	}()
	itest.Eventually(t, 2*time.Minute, func() error {
		if b, err := c.api.Bucket(t.Context(), "restic"); err != nil || *b.Bytes < 1<<20 {
			return errors.Join(err, errors.New("no pack has arrived"))
		}
		return nil
	})
	for _, p := range c.Peers {
		if p.ID == leader {
			c.Kill(p)
		}
	}
	t.Logf("the backup still ran after the kill: %t", len(done) == 0)
	testkit.Must(t, <-done)
	must(restic("check", "--read-data"))(t)
	must(restic("backup", "--exclude", "dropped", dir))(t)
	must(restic("forget", "--keep-last", "1", "--prune"))(t)
	must(restic("check", "--read-data"))(t)
}
