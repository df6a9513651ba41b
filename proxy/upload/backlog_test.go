package upload

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"
)

// A backlog returns its content unchanged, at any length.
func TestBacklogKeepsEverything(t *testing.T) {
	for _, lines := range []int{0, 1, 100, 20_000} {
		var kept Backlog
		var want, got bytes.Buffer
		for range lines {
			line := strings.Repeat("x", 40) + "\n"
			want.WriteString(line)
			if n, err := kept.Write([]byte(line)); n != len(line) || err != nil {
				t.Fatalf("write: %d, %v", n, err)
			}
		}
		if kept.memory.Len() > backlogMemory || kept.Size() != int64(want.Len()) {
			t.Errorf("%d lines: %d bytes in memory, size %d", lines, kept.memory.Len(), kept.Size())
		}
		n, err := kept.WriteTo(&got)
		if err != nil || n != int64(want.Len()) || !bytes.Equal(got.Bytes(), want.Bytes()) {
			t.Errorf("%d lines: wrote %d bytes of %d, %v", lines, n, want.Len(), err)
		}
		if err := kept.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	}
}

// Without a usable disk, a backlog keeps a bounded amount in memory.
func TestBacklogOnFullDisk(t *testing.T) {
	for name, breakDisk := range map[string]func(*testing.T, *Backlog){
		"no file": func(t *testing.T, _ *Backlog) { t.Setenv("TMPDIR", "/nonexistent") },
		"no write": func(t *testing.T, kept *Backlog) {
			readOnly, err := os.Open(os.DevNull)
			if err != nil {
				t.Fatal(err)
			}
			kept.file = readOnly
		},
	} {
		t.Run(name, func(t *testing.T) {
			var kept Backlog
			defer kept.Close()
			breakDisk(t, &kept)
			var want, got bytes.Buffer
			for _, part := range []string{"first", strings.Repeat("x", backlogMemory), "last"} {
				if _, err := io.WriteString(io.MultiWriter(&kept, &want), part); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := kept.WriteTo(&got); err != nil || !bytes.Equal(got.Bytes(), want.Bytes()) {
				t.Errorf("got %d bytes of %d, %v", got.Len(), want.Len(), err)
			}
			if _, err := kept.Write(make([]byte, maxOverflow)); err == nil {
				t.Error("the memory has no bound")
			}
		})
	}
}
