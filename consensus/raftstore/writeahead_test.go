package raftstore

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/underlay/underlay/test/testkit"
)

// writeCounter counts the writes to a file.
type writeCounter struct {
	types.WritableFile
	writes int
}

func (c *writeCounter) WriteAt(p []byte, at int64) (int, error) {
	c.writes++
	return c.WritableFile.WriteAt(p, at)
}

// Zeros are written rarely, never replace an entry, and never make the file longer. That holds for
// a file that was opened again too.
func TestZerosStayAheadOfTheEntries(t *testing.T) {
	const size, entries = 2*zeroAhead + 5000, 540
	dir, files := t.TempDir(), zeroedFiles{fs.New()}
	entry := bytes.Repeat([]byte{7}, 1000) // the last ones exceed the preallocated size
	opened, err := files.Create(dir, "log", size)
	extra := 0
	for half := range 2 {
		if err != nil {
			t.Fatal(err)
		}
		f := opened.(*zeroedFile)
		counter := &writeCounter{WritableFile: f.WritableFile}
		f.WritableFile = counter
		for i := half * entries / 2; i < (half+1)*entries/2; i++ {
			if _, err := f.WriteAt(entry, int64(i*len(entry))); err != nil {
				t.Fatal(err)
			}
		}
		testkit.Must(t, f.Sync())
		extra += counter.writes - entries/2
		testkit.Must(t, f.Close())
		opened, err = files.OpenWriter(dir, "log")
	}
	defer opened.Close()
	got, err := os.ReadFile(filepath.Join(dir, "log"))
	if err != nil || !bytes.Equal(got, bytes.Repeat(entry, entries)) {
		t.Errorf("the file has %d bytes that are not exactly its entries: %v", len(got), err)
	}
	if extra != 3 {
		t.Errorf("zeros were written %d times, want 3", extra)
	}
}
