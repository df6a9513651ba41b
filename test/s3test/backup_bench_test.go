package s3test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// BenchmarkBackupBesideRestic backs the same files up with one peer and with restic, and restores
// them. Run it with -benchtime 1x.
func BenchmarkBackupBesideRestic(b *testing.B) {
	testkit.Program(b, "restic", "restic")
	for _, files := range []fileSet{{100, 10 << 20}, {50_000, 8 << 10}} {
		for _, kind := range []string{"directory", "MinIO"} {
			figures := make(map[string][]float64)
			for range testkit.EnvInt(b, "BENCH_ROUNDS", 3) {
				b.Run(fmt.Sprint(files.count, " files, ", kind), func(b *testing.B) {
					newRace(b, files, kind, figures).run()
				})
			}
			printRace(fmt.Sprintf("%d files of %d KiB, %s", files.count, files.size>>10, kind), figures)
		}
	}
}

// fileSet is so many files with random bytes.
type fileSet struct{ count, size int }

// write writes every nth file.
func (f fileSet) write(b *testing.B, dir string, nth int) {
	for i := 0; i < f.count; i += nth {
		path := filepath.Join(dir, fmt.Sprint(i/250), fmt.Sprint(i))
		testkit.Must(b, os.MkdirAll(filepath.Dir(path), 0o700))
		testkit.WriteFile(b, path, testkit.RandomBytes(f.size))
	}
}

// race is one round of both programs.
type race struct {
	b       *testing.B
	files   fileSet
	c       *cluster
	env     []string // of restic
	figures map[string][]float64
}

func newRace(b *testing.B, files fileSet, kind string, figures map[string][]float64) *race {
	r := &race{b: b, files: files, figures: figures,
		env: []string{"RESTIC_PASSWORD=bench", "HOME=" + b.TempDir()}}
	settings := "backup:\n  every: 0s\n  to: "
	if kind == "directory" {
		settings += b.TempDir()
		r.env = append(r.env, "RESTIC_REPOSITORY="+b.TempDir())
	} else {
		m := testkit.StartMinIO(b)
		m.CreateLockedBucket(b, "ours")
		settings += fmt.Sprintf("s3://ours\n  s3_endpoint: %s\n  s3_key: %s\n  s3_secret: %s",
			m.Endpoint, m.Key, m.Secret)
		r.env = append(r.env, "RESTIC_REPOSITORY=s3:"+m.Endpoint+"/restic", "AWS_ACCESS_KEY_ID="+m.Key,
			"AWS_SECRET_ACCESS_KEY="+m.Secret)
	}
	r.c = start(b, settings, "--peers", "1")
	return r
}

func (r *race) restic(args ...string) []byte {
	cmd := exec.Command("restic", append(args, "--quiet")...)
	cmd.Env = r.env
	return must(cmd.Output())(r.b)
}

// time notes how long a job takes until all its writes are on the disk.
func (r *race) time(what string, job func()) {
	syscall.Sync()
	began := time.Now()
	job()
	syscall.Sync()
	r.note(what, time.Since(began).Seconds())
}

func (r *race) note(what string, value float64) { r.figures[what] = append(r.figures[what], value) }

func (r *race) run() {
	b, c, dir := r.b, r.c, r.b.TempDir()
	r.files.write(b, dir, 1)
	c.underlay(b, "add", "--quiet", dir)
	r.restic("init")
	r.time("first backup, s: restic", func() { r.restic("backup", dir) })
	r.time("first backup, s: underlay", func() { c.backUp(b) })

	r.files.write(b, dir, 100)
	c.underlay(b, "add", "--quiet", dir)
	percent := 100 / float64(r.files.count*r.files.size)
	r.time("after a 1 % change, s: restic", func() {
		var summary struct {
			Added float64 `json:"data_added"`
		}
		testkit.Must(b, json.Unmarshal(r.restic("backup", "--json", dir), &summary))
		r.note("after a 1 % change, % written: restic", summary.Added*percent)
	})
	r.time("after a 1 % change, s: underlay", func() {
		r.note("after a 1 % change, % written: underlay", float64(c.backUp(b).Written)*percent)
	})

	r.time("restore, s: restic", func() { r.restic("restore", "latest", "--target", b.TempDir()) })
	c.loseAll(b)
	r.time("restore, s: underlay", func() { c.underlay(b, "restore", "--wait") })
}

func printRace(title string, figures map[string][]float64) {
	fmt.Printf("\n%s\n", title)
	for _, what := range []string{"first backup, s", "after a 1 % change, s",
		"after a 1 % change, % written", "restore, s"} {
		fmt.Printf("  %-32s", what)
		for _, side := range []string{"restic", "underlay"} {
			if all := slices.Sorted(slices.Values(figures[what+": "+side])); len(all) > 0 {
				fmt.Printf("%s %5.2f (%.2f..%.2f)   ", side, all[len(all)/2], all[0], all[len(all)-1])
			}
		}
		fmt.Println()
	}
}

func (c *cluster) backUp(b *testing.B) api.BackupJob {
	j := must(c.api.RunBackupJob(b.Context(), api.BackupRequest{Kind: api.JobBackup}, nil))(b)
	if j.State != api.JobDone || j.ProblemCount > 0 {
		b.Fatalf("the backup has ended as %+v", j)
	}
	return j
}

// loseAll replaces the only peer with an empty one.
func (c *cluster) loseAll(b *testing.B) {
	p := c.Peers[0]
	c.Stop(p)
	c.Wipe(p)
	c.Restart(p)
	c.AwaitID(p)
	c.AwaitReady(p)
}

// BenchmarkBackupOfObjects measures time and memory with a bucket of BENCH_OBJECTS small objects,
// and with a tenth of that, on one peer. Run it with -benchtime 1x.
func BenchmarkBackupOfObjects(b *testing.B) {
	most := testkit.EnvInt(b, "BENCH_OBJECTS", 1_000_000)
	for _, objects := range []int{most / 10, most} {
		b.Run(fmt.Sprint(objects), func(b *testing.B) { backUpObjects(b, objects) })
	}
}

func backUpObjects(b *testing.B, objects int) {
	c := start(b, "backup:\n  every: 0s\n  to: "+b.TempDir(), "--peers", "1")
	p := c.Peers[0]
	bucket := c.newUser(b).at(p.S3).makeBucket(b, "big")
	c.Stop(p)
	b.Run("preload", func(b *testing.B) { preload(b, c, *bucket, objects) })
	c.RestartReady(p)
	s := &server{pids: []int{p.PID}}
	awaitIdle(b, s)
	fmt.Printf("\n%d objects\n", objects)
	for _, what := range []string{"first backup", "backup without a change"} {
		var j api.BackupJob
		timeWithMemory(b, s, p, what, func() error {
			var err error
			j, err = c.api.RunBackupJob(b.Context(), api.BackupRequest{Kind: api.JobBackup}, nil)
			return err
		})
		fmt.Printf("  %s: %d bytes of content read, %d written\n", j.State, j.Read, j.Written)
	}
	c.loseAll(b)
	s.pids[0] = p.PID
	timeWithMemory(b, s, p, "restore of the state", func() error {
		var restoring errgroup.Group
		began := time.Now()
		restoring.Go(func() error {
			_, err := c.api.RunBackupJob(b.Context(), api.BackupRequest{Kind: api.JobRestore}, nil)
			return err
		})
		url := p.Gateway + "/ipfs/" + objectContent(objects/2).Cid().String()
		for served(url) != nil && time.Since(began) < time.Hour {
			time.Sleep(100 * time.Millisecond)
		}
		fmt.Printf("%-42s %7.2f s\n", "from its start until the gateway serves",
			time.Since(began).Seconds())
		return restoring.Wait()
	})
	timeWithMemory(b, s, p, "then, until the peer holds all", func() error {
		for {
			status, err := c.api.Backups(b.Context())
			if err != nil || len(status.Filling) == 0 {
				return err
			}
			time.Sleep(time.Second)
		}
	})
}

func objectContent(i int) *merkledag.RawNode {
	return merkledag.NewRawNode(fmt.Appendf(nil, "%0100d", i))
}

func served(url string) error {
	answer, err := (&http.Client{Timeout: time.Second}).Get(url)
	if err != nil {
		return err
	}
	if answer.Body.Close(); answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, answer.Status)
	}
	return nil
}
