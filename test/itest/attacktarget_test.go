package itest

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// Target is a single peer under attack. A good client keeps requesting one file from it. The
// gateway limits the addresses of the attackers, but not that of the good client.
type Target struct {
	*Peer
	good string // URL of the file

	t          testing.TB
	goroutines int           // before the attack
	resident   int           // MiB before the attack
	calm       time.Duration // latency of the good client before the attack, 99th percentile
}

// StartTarget starts a peer with further flags until the test ends.
func StartTarget(t testing.TB, flags ...string) *Target {
	t.Helper()
	c := newCluster(t)
	t.Cleanup(c.close)
	x := &Target{t: t, Peer: c.prepare("target")}
	x.flags = append([]string{"--gateway-unlimited-clients", "127.0.0.1"}, flags...)
	c.RestartReady(x.Peer)
	if core := os.Getenv("ATTACK_PEER_CORE"); core != "" { // the test then runs on the others
		out, err := exec.Command("taskset", "-apc", core, strconv.Itoa(x.PID)).CombinedOutput()
		if err != nil {
			t.Fatalf("move the peer to core %s: %v: %s", core, err, out)
		}
	}
	file := c.add(x.Peer, bytes.Repeat([]byte("the good client's file. "), 2000), "")
	x.good = x.Gateway + "/ipfs/" + file
	return x
}

// measure records latency, goroutines and memory before an attack, and resets the peak of memory.
func (x *Target) measure() {
	x.t.Helper()
	x.request(testkit.Scaled(100, 1000)) // warms up
	x.calm = x.request(testkit.Scaled(200, 2000))
	x.goroutines, x.resident = x.countGoroutines(), x.memoryMiB(x.t, "VmRSS")
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", x.PID), []byte("5"), 0); err != nil {
		x.t.Fatal(err)
	}
}

// request sends n requests of the good client one after the other, and returns the 99th percentile
// of their latency. All must succeed. The client has a process of its own, because in this one it
// would wait behind the goroutines of the attackers.
func (x *Target) request(n int) time.Duration {
	x.t.Helper()
	cmd := exec.CommandContext(x.t.Context(), Program(x.t, goodClientPkg), x.good, strconv.Itoa(n))
	out, err := cmd.CombinedOutput()
	p99, unreadable := time.ParseDuration(strings.TrimSpace(string(out)))
	if err != nil || unreadable != nil {
		x.t.Fatalf("the good client failed: %v: %s", err, out)
	}
	return p99
}

const goodClientPkg = "github.com/underlay/underlay/test/itest/goodclient"

// Withstand runs an attack, and checks the requests of the good client, memory and goroutines.
// attack calls ready at full load, and returns when ctx ends.
func (x *Target) Withstand(extraMiB int, attack func(ctx context.Context, ready func()) error) {
	x.t.Helper()
	x.measure()
	ctx, stop := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- attack(ctx, sync.OnceFunc(func() { close(ready) }))
	}()
	defer func() { stop(); <-ended }() // also if the good client fails
	var failure error
	select {
	case <-ready:
		x.report(x.request(testkit.Scaled(200, 2000)))
		stop()
		failure = <-ended
	case failure = <-ended:
		stop()
		failure = errors.Join(errors.New("the attack ended before full load"), failure)
	case <-time.After(2 * time.Minute):
		stop()
		failure = errors.Join(errors.New("the attack did not reach full load in 2 minutes"), <-ended)
	}
	if failure != nil {
		x.t.Fatal(failure)
	}
	peak := x.memoryMiB(x.t, "VmHWM")
	x.t.Logf("resident memory: %d MiB before the attack, peak %d MiB", x.resident, peak)
	if peak > x.resident+extraMiB {
		x.t.Errorf("the attack took %d MiB of memory, want at most %d", peak-x.resident, extraMiB)
	}
	x.http.CloseIdleConnections()
	x.awaitGoroutines(x.goroutines + 20)
}

// report gives a benchmark the latency of the good client before and during the attack.
func (x *Target) report(during time.Duration) {
	if b, ok := x.t.(*testing.B); ok {
		b.ReportMetric(x.calm.Seconds()*1000, "ms-p99-before")
		b.ReportMetric(during.Seconds()*1000, "ms-p99-during")
		b.ReportMetric(float64(during)/float64(x.calm), "times")
		b.ReportMetric(0, "ns/op") // meaningless here
	}
}

// awaitGoroutines waits until the process has at most so many goroutines. Thousands of bitswap
// sessions end one at a time, and a dump of their stacks would stop the process for seconds. So
// only a failure dumps them.
func (x *Target) awaitGoroutines(most int) {
	x.t.Helper()
	reached := false
	defer func() {
		if !reached {
			x.t.Logf("the most common stacks:\n%s", mostCommon(x.stacks()))
		}
	}()
	Eventually(x.t, 2*time.Minute, func() error {
		if now := x.countGoroutines(); now > most {
			return fmt.Errorf("%d goroutines after the attack, %d before", now, x.goroutines)
		}
		return nil
	})
	reached = true
}

func (x *Target) countGoroutines() (n int) {
	x.t.Helper()
	metrics, err := x.Do(http.MethodGet, x.API+"/metrics")
	if err == nil {
		_, value, _ := strings.Cut(string(metrics), "\ngo_goroutines ")
		_, err = fmt.Sscan(value, &n)
	}
	if err != nil {
		x.t.Fatalf("read go_goroutines: %v", err)
	}
	return n
}

// memoryMiB returns a field of /proc/PID/status in MiB.
func (p *Peer) memoryMiB(t testing.TB, field string) int {
	t.Helper()
	raw := testkit.ReadFile(t, fmt.Sprintf("/proc/%d/status", p.PID))
	for line := range strings.Lines(string(raw)) {
		if rest, ok := strings.CutPrefix(line, field+":"); ok {
			kib, err := strconv.Atoi(strings.Fields(rest)[0])
			if err != nil {
				t.Fatal(err)
			}
			return kib >> 10
		}
	}
	t.Fatalf("/proc/%d/status has no field %s", p.PID, field)
	return 0
}

// mostCommon returns an example and the count for each of the three most common stacks.
func mostCommon(stacks []string) (text string) {
	line := regexp.MustCompile(`\.go:\d+`)
	groups := make(map[string][]string)
	for _, stack := range stacks {
		key := fmt.Sprint(line.FindAllString(stack, -1))
		groups[key] = append(groups[key], stack)
	}
	sorted := slices.SortedFunc(maps.Values(groups),
		func(a, b []string) int { return len(b) - len(a) })
	for _, same := range sorted[:min(3, len(sorted))] {
		text += fmt.Sprintf("%d like goroutine %s\n", len(same), same[0])
	}
	return text
}

// stacks returns the stack of each goroutine of the process.
func (x *Target) stacks() []string {
	x.t.Helper()
	answer, err := x.RPC("diag/profile", "profile-time=0", "collectors=goroutines-stack")
	if err != nil {
		x.t.Fatal(err)
	}
	archive, err := zip.NewReader(strings.NewReader(answer), int64(len(answer)))
	if err != nil {
		x.t.Fatal(err)
	}
	for _, f := range archive.File {
		if !strings.Contains(f.Name, "goroutines") {
			continue
		}
		r, err := f.Open()
		if err != nil {
			x.t.Fatal(err)
		}
		defer r.Close()
		raw, err := io.ReadAll(r)
		if err != nil {
			x.t.Fatal(err)
		}
		return strings.Split(string(raw), "\ngoroutine ")
	}
	x.t.Fatal("diag/profile has no goroutines")
	return nil
}

// attacker sends requests from its own address on loopback.
type attacker struct {
	dialer net.Dialer
	http   *http.Client
}

// newAttacker returns the n-th attacker.
func newAttacker(n int) *attacker {
	a := &attacker{
		dialer: net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(n>>8), byte(n))},
			Timeout: 10 * time.Second}}
	a.http = &http.Client{Transport: &http.Transport{DialContext: a.dialer.DialContext,
		MaxIdleConnsPerHost: 64}, Timeout: time.Minute}
	return a
}

// crowd has several attackers repeat do until ctx ends, each with `each` concurrent calls. Every
// call has another number n.
func crowd(ctx context.Context, attackers, each int,
	do func(ctx context.Context, a *attacker, n int)) {
	var all sync.WaitGroup
	for n := range attackers {
		a := newAttacker(n)
		for i := range each {
			all.Go(func() {
				for round := 0; ctx.Err() == nil; round++ {
					do(ctx, a, (round*each+i)*attackers+n)
				}
			})
		}
		defer a.http.CloseIdleConnections()
	}
	all.Wait()
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// fetch requests a URL, reads at most the given number of bytes, and returns the status. 0 means no
// response.
func (a *attacker) fetch(ctx context.Context, url string, most int64) int {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0
	}
	res, err := a.http.Do(req)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	_, _ = io.CopyN(io.Discard, res.Body, most) // the connection may be cut
	return res.StatusCode
}

// statusCounts counts the statuses of responses.
type statusCounts struct {
	mu   sync.Mutex
	seen map[int]int
	n    int
}

// add counts a status, and returns the number of responses so far.
func (c *statusCounts) add(status int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil {
		c.seen = make(map[int]int)
	}
	c.seen[status]++
	c.n++
	return c.n
}
