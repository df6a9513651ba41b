package itest

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// withMemoryLimit returns a program that runs the binary under test in a new control group.
func withMemoryLimit(t *testing.T, bytes int) (program string) {
	t.Helper()
	parent, limit := "/sys/fs/cgroup", "memory.max"
	// Without this file, the next step fails.
	groups, _ := os.ReadFile("/proc/self/cgroup")
	if own := regexp.MustCompile(`:memory:(.*)`).FindSubmatch(groups); own != nil { // version 1
		parent, limit = "/sys/fs/cgroup/memory"+string(own[1]), "memory.limit_in_bytes"
	}
	group, err := os.MkdirTemp(parent, "underlay-test-")
	if err != nil {
		t.Skipf("the test needs root and control groups: %v", err)
	}
	t.Cleanup(func() { Eventually(t, time.Minute, func() error { return os.Remove(group) }) })
	if err := os.WriteFile(filepath.Join(group, limit), fmt.Append(nil, bytes), 0o600); err != nil {
		t.Skipf("the test needs the memory controller: %v", err)
	}
	program = filepath.Join(t.TempDir(), "limited")
	script := fmt.Sprintf("#!/bin/sh -e\necho $$ >'%s/cgroup.procs'\nexec '%s' \"$@\"\n", group,
		Underlay(t))
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return program
}

// A peer with 512 MiB survives 300 slow uploads and 40 fast ones, and serves small ones meanwhile.
// The content is zeros, because stored blocks would count as memory if the disk is a tmpfs.
func TestUploadsUnderAMemoryLimit(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("make fault runs it")
	}
	p := NewManualCluster(t, withMemoryLimit(t, 512<<20)).Join("limited")
	form, contentType := FileForm(make([]byte, 16<<20))
	rig, whole := &budgetRig{contentType: contentType}, form.Bytes()
	const edge = 1000 // covers the header and the end of the form
	for clients, pause := range map[int]time.Duration{300: 60 * time.Millisecond, 40: 0} {
		responses := make(chan string, clients)
		for i := range clients {
			path := []string{"/api/v0/add", "/add", "/ui/add"}[i%3]
			body := io.MultiReader(bytes.NewReader(whole[:edge]),
				io.LimitReader(pacedZeros{t.Context(), pause}, int64(len(whole)-2*edge)),
				bytes.NewReader(whole[len(whole)-edge:]))
			to := uploadRoute{method: "POST", url: p.API + path}
			go func() { responses <- rig.send(to, body, []int{len(whole), -1}[i%2]) }()
		}
		peak, stored := 0, 0
		for len(responses) < clients {
			p.mustAdd(t, []byte("small"), "")
			memory, _ := p.Memory() // the next add fails if the peer has ended
			peak = max(peak, memory["anonymous"]>>10)
			<-time.After(100 * time.Millisecond)
		}
		for range clients {
			if response := <-responses; strings.HasPrefix(response, "200") ||
				strings.HasPrefix(response, "303") {
				stored++
			} else if err := hasParts(response, "503 retry=1"); err != nil {
				t.Error(err)
			}
		}
		t.Logf("%d of %d uploads are stored, with at most %d MiB", stored, clients, peak)
		if stored == 0 || peak > 512 {
			t.Error("want some stored uploads, within the limit")
		}
	}
}
