package itest

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

const (
	// fillBatch is the number of blocks or pins in one request.
	fillBatch = 10_000
	// smallList is the number of a tenant's pins, and of the requests to the pinning service.
	smallList = 20
	// scaleLimit bounds the waits for work on all pins.
	scaleLimit = 30 * time.Minute
)

// largeCluster has many pins of one small block each. Its first peer receives all requests.
type largeCluster struct {
	ManualCluster
	first  *Peer
	user   *commandLine
	tenant string // the token of an account with few pins
	pins   int
}

// newLargeCluster starts one peer of a program, with only the small lists.
func newLargeCluster(t testing.TB, program string) *largeCluster {
	c := &largeCluster{ManualCluster: NewManualCluster(t, program)}
	c.first = c.join("first")
	c.user = c.shell()
	c.user.env = append(c.user.env, "UNDERLAY_TOKEN="+adminToken)
	if program != "" {
		c.user.exe = program
	}
	c.tenant = mustToken(t, c.first, `"add", "pin"`)
	for n := range smallList {
		c.asTenant(http.MethodPost, "/pins/"+InlineCID(fmt.Sprint("tenant ", n)))
		c.must(c.first.RequestPin(InlineCID(fmt.Sprint("request ", n)), ""))
	}
	return c
}

// join starts a further peer, and waits until it is ready.
func (c *largeCluster) join(name string) *Peer {
	var p *Peer
	if len(c.Peers) == 0 {
		p = c.prepare(name)
	} else {
		p = c.prepare(name, 0)
		p.flags = []string{"--cluster-bootstrap-expect=-1"}
	}
	p.program = c.program
	p.env = []string{"UNDERLAY_API_ADMIN_TOKEN=" + adminToken, "UNDERLAY_ACCESS_TENANTS=true",
		"UNDERLAY_STORAGE_VERIFY_EVERY=0s", "GOMEMLIMIT=2290MiB"}
	c.As(adminToken)
	c.start(p)
	return p
}

func (c *largeCluster) start(p *Peer) {
	c.Restart(p)
	Eventually(c.t, scaleLimit, func() error { return health(p) })
}

// restartWith restarts the first peer with further flags.
func (c *largeCluster) restartWith(flags ...string) {
	c.Stop(c.first)
	c.first.flags = flags
	c.start(c.first)
}

func (c *largeCluster) asTenant(method, path string) {
	c.t.Helper()
	if status, err := c.first.Try(method, path, c.tenant); status != http.StatusOK {
		c.t.Fatalf("%s %s: status %d: %v", method, path, status, err)
	}
}

func numberedBlock(n int) blocks.Block {
	return testkit.RawBlock(multihash.SHA2_256, testkit.Noise(uint64(n), 100))
}

// fill adds pins until there are so many. It loads them sorted by CID, which is faster.
func (c *largeCluster) fill(pins int) {
	var all []blocks.Block
	for ; c.pins < pins; c.pins++ {
		all = append(all, numberedBlock(c.pins))
	}
	slices.SortFunc(all, func(a, b blocks.Block) int {
		return strings.Compare(a.Cid().KeyString(), b.Cid().KeyString())
	})
	for batch := range slices.Chunk(all, fillBatch) {
		c.must(nil, c.first.restAdd("format=car&no-pin=true", testkit.CAR(nil, batch)))
		c.pinEach(len(batch), func(n int) string { return batch[n].Cid().String() })
	}
	c.awaitHeld(c.first)
}

// pinEach pins a number of CIDs in one request, each with a name.
func (c *largeCluster) pinEach(count int, cidOf func(n int) string) {
	n := -1
	c.must(nil, c.first.PinMany(func() (string, bool) {
		if n++; n == count {
			return "", false
		}
		cid := cidOf(n)
		return fmt.Sprintf(`{"cid":%q,"name":"files/%s.jpg"}`, cid, cid[8:32]), true
	}))
}

// awaitHeld waits until a peer has no work left on its pins. It must look so twice, because a peer
// applies a pin before it queues the work.
func (c *largeCluster) awaitHeld(p *Peer) {
	for range 2 {
		Eventually(c.t, scaleLimit, func() error {
			if busy := c.metric(p, "underlay_pins_queue_length", "underlay_pins_scanning"); busy > 0 {
				return fmt.Errorf("%s is busy with %g pins", p.Name, busy)
			}
			return nil
		})
	}
}

// metric returns the sum of some metrics of costs, which have no labels.
func (c *largeCluster) metric(p *Peer, names ...string) (sum float64) {
	metrics, err := p.Do(http.MethodGet, p.API+"/metrics?only=costs")
	c.must(nil, err)
	for _, name := range names {
		_, rest, _ := strings.Cut(string(metrics), "\n"+name+" ")
		text, _, _ := strings.Cut(rest, "\n")
		value, err := strconv.ParseFloat(text, 64)
		if err != nil {
			c.t.Fatalf("read the metric %s: %v", name, err)
		}
		sum += value
	}
	return sum
}

// smallJob is a request whose cost must not depend on the number of pins.
type smallJob struct {
	name string
	do   func()
}

func (c *largeCluster) smallJobs() []smallJob {
	p := c.first
	return []smallJob{
		{"status", func() { c.user.must("--api", p.API, "status") }},
		{"pin ls --status=error", func() { c.user.must("--api", p.API, "pin", "ls", "--status=error") }},
		{"one peer's failed pins", func() {
			c.must(p.Do(http.MethodGet, "/pins?local=true&filter=error"))
		}},
		{"a tenant's list", func() { c.asTenant(http.MethodGet, "/allocations") }},
		{"a page of the pinning service", func() { c.must(p.PinRequests()) }},
	}
}

const collection = "a collection"

// allocations counts the allocations of each small job, of a collection and of a clean restart.
func (c *largeCluster) allocations() map[string]float64 {
	p, all := c.first, make(map[string]float64)
	total := func() float64 { return c.metric(p, "underlay_allocations_total") }
	for range 2 { // the first restart finishes the work of the load
		c.restartWith()
		c.awaitHeld(p)
	}
	all["a clean restart"] = total()
	collect := func() { c.user.must("--api", p.API, "gc") }
	for _, job := range append(c.smallJobs(), smallJob{collection, collect}) {
		before := total()
		job.do()
		all[job.name] = total() - before
	}
	return all
}

// A clean restart and small requests read no pin. Reading one takes over 15 allocations. A
// collection passes over the local pins once.
func TestSmallJobsDoNotGrowWithThePins(t *testing.T) {
	t.Parallel()
	const small, large = 1000, 21_000
	c := newLargeCluster(t, "")
	c.fill(small)
	before := c.allocations()
	c.fill(large)
	for job, count := range c.allocations() {
		each := (count - before[job]) / (large - small)
		t.Logf("%s: %.0f and %.0f allocations", job, before[job], count)
		most := 5.0
		if job == collection {
			most = 10
		}
		if each > most {
			t.Errorf("%s: %.1f allocations for each further pin, want at most %g", job, each, most)
		}
	}
}
