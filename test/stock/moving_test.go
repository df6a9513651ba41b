package stock

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

func writeFile(t testing.TB, dir, name string, content []byte) string {
	t.Helper()
	testkit.WriteFile(t, filepath.Join(dir, name), content)
	return filepath.Join(dir, name)
}

// operator uses the command line on a peer.
type operator struct {
	t   *testing.T
	on  *itest.Peer
	env []string
}

func (o operator) with(env ...string) operator { return operator{o.t, o.on, env} }

func (o operator) run(args ...string) (stdout, stderr string, err error) {
	cmd := exec.Command(itest.Underlay(o.t),
		append([]string{"--api", o.on.API, "--timeout=30m"}, args...)...)
	var notes bytes.Buffer
	cmd.Env, cmd.Stderr = append([]string{"HOME=" + o.t.TempDir()}, o.env...), &notes
	out, err := cmd.Output()
	return strings.TrimSpace(string(out)), notes.String(), err
}

func (o operator) must(args ...string) string {
	o.t.Helper()
	out, notes, err := o.run(args...)
	if err != nil {
		o.t.Fatalf("underlay %v: %v: %s %s", args, err, out, notes)
	}
	return out
}

func (o operator) fails(want string, args ...string) {
	o.t.Helper()
	if out, notes, err := o.run(args...); err == nil || !strings.Contains(out+notes, want) {
		o.t.Errorf("underlay %v: got %v, %s %s; want a failure with %q", args, err, out, notes, want)
	}
}

// move runs a move to its end, and compares its numbers except the bytes, unless want is empty.
func (o operator) move(want string, args ...string) (m api.MoveStatus) {
	o.t.Helper()
	out, notes, err := o.run(append(args, "--json")...)
	last := out[strings.LastIndex(out, "\n")+1:]
	_ = json.Unmarshal([]byte(last), &m) // then it has no state
	numbers := m
	numbers.Bytes, numbers.Warnings = 0, nil
	if m.State != api.MoveDone || want != "" && human.Move(numbers) != want ||
		(err != nil) != (len(m.Problems) > 0) || len(m.Problems) != m.Incomplete+m.Refused {
		o.t.Fatalf("underlay %v: got %q, want %q: %v %s\n%.3000s", args, human.Move(numbers), want, err,
			notes, last)
	}
	return m
}

// keepReading reads content through gateways until stop is called. No read may fail.
func keepReading(t *testing.T, peers []*itest.Peer, cids []string) (stop func()) {
	var reading sync.WaitGroup
	var stopped atomic.Bool
	reading.Go(func() {
		tick := time.NewTicker(50 * time.Millisecond)
		defer tick.Stop()
		for n := 0; n == 0 || !stopped.Load(); n++ {
			_, err := peers[n%len(peers)].Fetch("/ipfs/" + cids[n%len(cids)] + "?format=car")
			if err != nil {
				t.Errorf("read %d failed: %v", n, err)
				return
			}
			<-tick.C
		}
	})
	stop = func() { stopped.Store(true); reading.Wait() }
	t.Cleanup(stop)
	return stop
}

// measure logs the time of f, and on Linux the processor time and written bytes of a peer.
func measure(t *testing.T, p *itest.Peer, what string, f func()) {
	t.Helper()
	field := func(file string, i int) (n uint64) {
		raw, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.PID, file)) // absent on other systems
		if fields := strings.Fields(string(raw)); i < len(fields) {
			n, _ = strconv.ParseUint(fields[i], 10, 64)
		}
		return n
	}
	ticks := func() uint64 { return field("stat", 13) + field("stat", 14) }
	began, cpu, written := time.Now(), ticks(), field("io", 11)
	f()
	t.Logf("FIGURE %s: %.1f s, %.2f s of processor time, %s written", what,
		time.Since(began).Seconds(), float64(ticks()-cpu)/100, human.Size(field("io", 11)-written))
}
