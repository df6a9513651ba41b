package itest

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

// Another program takes all space, or all inodes, of all disks. The peers go on serving content,
// also after a start, refuse writes with the reason, and recover by themselves.
func TestOthersFillTheDisks(t *testing.T) {
	needDisks(t)
	dir := t.TempDir()
	disks := make(map[string]*disk)
	for _, name := range []string{"peer1", "peer2", "peer3"} {
		disks[name] = newDisk(t, filepath.Join(dir, name+".image"),
			filepath.Join(dir, name, "data"), 800<<20, "-N", "5000")
	}
	c := Start(t, "--dir", dir)
	files := make(map[string][]byte)
	for round, fill := range []func(*testing.T, string){fillSpace, fillInodes, fillSpace} {
		content := testkit.Noise(uint64(round), 3<<20)
		cid := c.add(c.Peers[round], content, "cid-version=1")
		files[cid] = content
		Eventually(t, time.Minute, func() error { return c.Peers[0].PinnedOn(cid, len(c.Peers)) })
		for _, d := range disks {
			fill(t, d.dir)
		}
		for _, p := range c.Peers {
			Eventually(t, TimeLimit(10*time.Second), func() error {
				_, err := p.Add(testkit.Noise(uint64(100+round), 1<<20), "")
				if !isStatus(err, http.StatusInsufficientStorage) {
					return fmt.Errorf("add on a full disk: %v", err)
				}
				return p.hasAll(files)
			})
		}
		c.Stop(c.Peers[0])
		c.Kill(c.Peers[1])
		c.RestartReady(c.Peers[:2]...)
		for _, p := range c.Peers {
			if err := p.hasAll(files); err != nil {
				t.Errorf("after a start on a full disk: %v", err)
			}
		}
		for _, d := range disks {
			if err := os.RemoveAll(filepath.Join(d.dir, "other")); err != nil {
				t.Fatal(err)
			}
		}
		for i, p := range c.Peers {
			Eventually(t, 30*time.Second, func() error {
				_, err := p.Add(fmt.Appendf(nil, "again %d %d", round, i), "")
				return err
			})
		}
	}
	for _, p := range c.Peers {
		if lines := bytes.Count([]byte(p.log(t)), []byte("\n")); lines > 300 {
			t.Errorf("%s has logged %d lines", p.Name, lines)
		}
	}
}

// An export ends with an error before it fills the disk of its peer.
func TestExportSparesTheDisk(t *testing.T) {
	needDisks(t)
	dir := t.TempDir()
	d := newDisk(t, filepath.Join(dir, "image"), filepath.Join(dir, "peer1", "data"), 300<<20)
	c := Start(t, "--dir", dir, "--peers=1")
	c.Peers[0].mustAdd(t, testkit.Noise(1, 20<<20), "")
	var space unix.Statfs_t
	c.must(nil, unix.Statfs(d.dir, &space))
	other := makeOther(t, d.dir, "bytes")
	defer other.Close()
	c.must(nil, unix.Fallocate(int(other.Fd()), 0, 0, int64(space.Bavail)*space.Bsize-80<<20))
	rest, err := client.New(client.Options{URL: c.Peers[0].API})
	c.must(nil, err)
	defer rest.Close()
	m, err := rest.StartMove(t.Context(), api.MoveRequest{To: filepath.Join(d.dir, "export")})
	c.must(nil, err)
	Eventually(t, 30*time.Second, func() error {
		if m, err := rest.Move(t.Context(), m.ID); !strings.Contains(m.Error, "another disk") {
			return fmt.Errorf("the export is %s: %s, %v", m.State, m.Error, err)
		}
		return nil
	})
}

// fillSpace takes all bytes of a file system, also those reserved for root.
func fillSpace(t *testing.T, dir string) {
	t.Helper()
	f := makeOther(t, dir, "bytes")
	defer f.Close()
	end := int64(0)
	for size := int64(1 << 30); size > 0; {
		if err := unix.Fallocate(int(f.Fd()), 0, end, size); errors.Is(err, unix.ENOSPC) {
			size /= 2
		} else if err != nil {
			t.Fatal(err)
		} else {
			end += size
		}
	}
}

// fillInodes takes all inodes of a file system.
func fillInodes(t *testing.T, dir string) {
	t.Helper()
	_ = makeOther(t, dir, "first").Close()
	for i := 0; ; i++ {
		err := os.Mkdir(filepath.Join(dir, "other", fmt.Sprint(i)), 0o700)
		if errors.Is(err, unix.ENOSPC) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func makeOther(t *testing.T, dir, name string) *os.File {
	t.Helper()
	err := os.MkdirAll(filepath.Join(dir, "other"), 0o700)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(filepath.Join(dir, "other", name))
	if err != nil {
		t.Fatal(err)
	}
	return f
}
