package itest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

// appendedLog is a linked log of which only the head is pinned.
type appendedLog struct {
	head    string
	holders []string        // of the imported head
	acks    []time.Duration // until each append was acknowledged
	copies  []time.Duration // until all its holders had it
}

func (c *Cluster) importLog(t *testing.T, length, copies int) *appendedLog {
	entries := testkit.Log(t, "log", length)
	all := make([]blocks.Block, length)
	for i, entry := range entries {
		all[i] = entry
	}
	head := entries[length-1].Cid()
	_, err := c.Peers[0].impatient(10*time.Minute).Upload("dag/import",
		testkit.CAR([]cid.Cid{head}, all))
	testkit.Must(t, err)
	Eventually(t, 10*time.Minute, func() error { return c.Peers[0].PinnedOn(head.String(), copies) })
	return &appendedLog{head: head.String(), holders: c.Peers[0].holdersOf(t, head.String())}
}

func (p *Peer) holdersOf(t *testing.T, c string) (holders []string) {
	pin, err := p.Allocation(c)
	testkit.Must(t, err)
	for _, id := range pin.Allocations {
		holders = append(holders, id.String())
	}
	slices.Sort(holders)
	return holders
}

// extend appends an entry, and unpins the one before.
func (l *appendedLog) extend(t *testing.T, p *Peer, copies int) {
	began := time.Now()
	next, err := p.putDAG("pin=true", fmt.Sprintf(`{"previous":{"/":%q}}`, l.head))
	testkit.Must(t, err)
	l.acks = append(l.acks, time.Since(began))
	for err = p.PinnedOn(next, copies); err != nil; err = p.PinnedOn(next, copies) {
		if time.Since(began) > time.Minute {
			t.Fatal(err)
		}
	}
	l.copies = append(l.copies, time.Since(began))
	_, err = p.RPC("pin/rm", l.head)
	testkit.Must(t, err)
	l.head = next
}

func TestAppendsToALongLog(t *testing.T) {
	t.Parallel()
	length := 1000
	if TimeLimit(0) == 0 {
		length = 100_000
	}
	for copies, settings := range map[int]string{3: "{}",
		2: "cluster: {replication_min: 2, replication_max: 2}"} {
		t.Run(fmt.Sprint(copies, " copies"), func(t *testing.T) {
			c := Start(t, "--config", settingsFile(t, settings))
			short, long := c.importLog(t, 10, copies), c.importLog(t, length, copies)
			for round := range 21 {
				p := c.Peers[round%len(c.Peers)]
				short.extend(t, p, copies)
				long.extend(t, p, copies)
				if now := p.holdersOf(t, long.head); !slices.Equal(now, long.holders) {
					t.Errorf("append %d has moved the log from %v to %v", round, long.holders, now)
				}
			}
			for what, times := range map[string][2][]time.Duration{
				"acknowledged": {short.acks, long.acks}, "on all holders": {short.copies, long.copies}} {
				slices.Sort(times[0])
				slices.Sort(times[1])
				few, many := times[0][len(times[0])/2], times[1][len(times[1])/2]
				t.Logf("%s: median %s at 10 entries, and %s at %d; slowest %s", what, few, many, length,
					slices.Max(times[1]))
				if many > TimeLimit(2*few) {
					t.Errorf("an append to the long log is %s too late", what)
				}
			}
		})
	}
}

// Records that link to one pin look like appends. They must not fill its holders alone.
func TestRecordsWithACommonLinkSpread(t *testing.T) {
	t.Parallel()
	c := Start(t, "--copies", "1", "--config", settingsFile(t, "storage: {max: 100MiB}"))
	schema, err := c.Peers[0].putDAG("pin=true", fmt.Sprintf("%q", strings.Repeat("x", 20_000)))
	testkit.Must(t, err)
	held := make(map[string]int)
	for i := 0; len(held) < len(c.Peers); i++ {
		if i == 70 {
			t.Fatalf("a peer has got none of the records: %v", held)
		}
		p := c.Peers[i%len(c.Peers)]
		record, err := p.putDAG("pin=true", fmt.Sprintf(`{"schema":{"/":%q},"image":{"/":%q}}`,
			schema, p.mustPut(t, testkit.Noise(uint64(i), 1<<20))))
		testkit.Must(t, err)
		held[p.holdersOf(t, record)[0]]++
	}
}
