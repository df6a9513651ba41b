package bench

import (
	"bytes"
	"fmt"
	"syscall"
	"testing"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// BenchmarkPrevious compares this release with the previous one: idle peers, writes and failovers.
func BenchmarkPrevious(b *testing.B) {
	rounds := intSetting(b, roundsVariable, 5)
	loadPlugins(b)
	for range b.N {
		existing := inlineCIDs(1)
		previous := sideOf(b, itest.StartRelease(b, releases.Previous), existing)
		previous.name = releases.Previous
		sides := []*side{previous, startOurs(b, existing)}
		t := newTable()
		syncs.Sleep(b.Context(), idleTime) // the start is over then
		for range rounds {
			measureIdle(b, sides, t)
		}
		takeTurns(b, sides, t, rounds, smallWrites())
		takeTurns(b, sides, t, rounds, []measurement{
			func(b *testing.B, s *side, t *table) { measureLargeAdd(b, s, t, 256) }})
		// The timeouts of an election are random, so failovers need more rounds.
		takeTurns(b, sides, t, 4*rounds, []measurement{measureLeaderKill})
		fmt.Printf("\n### Against release %s, %d rounds\n\n%s\n", previous.name, rounds, t.markdown())
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// measureIdle measures all sides during the same time.
func measureIdle(b *testing.B, sides []*side, t *table) {
	var began []checkpoint
	for _, s := range sides {
		began = append(began, s.mark(b))
	}
	syncs.Sleep(b.Context(), idleTime)
	for i, s := range sides {
		done := s.mark(b)
		share := (done.cpu - began[i].cpu).Seconds() / done.at.Sub(began[i].at).Seconds()
		t.add(s, "an idle, empty peer: % of a core", "%.2f", true, 100*share/float64(len(s.hosts)))
	}
}

func smallWrites() []measurement {
	return []measurement{
		func(*testing.B, *side, *table) { syscall.Sync() },
		func(b *testing.B, s *side, t *table) { measurePins(b, s, t, 1, 300, 300) },
		func(b *testing.B, s *side, t *table) { measurePins(b, s, t, 64, 4000, 4000) },
		func(b *testing.B, s *side, t *table) { measureAdds(b, s, t, 1, 200, 200) },
		func(b *testing.B, s *side, t *table) { measureAdds(b, s, t, 64, 1500, 1500) },
		measureMkdir,
		func(b *testing.B, s *side, t *table) { measurePublish(b, s, t, 1) },
		func(b *testing.B, s *side, t *table) { measurePublish(b, s, t, 8) },
	}
}

// measureMkdir makes directories in a new directory, one after the other.
func measureMkdir(b *testing.B, s *side, t *table) {
	parent := fmt.Sprintf("/%x/", testkit.RandomBytes(8))
	paths := make([]string, 200)
	for i := range paths {
		paths[i] = fmt.Sprint(parent, i)
	}
	r := load(b, s, 1, paths, func(host int, path string) error {
		_, err := s.command(host, "files/mkdir", "parents=true", "arg="+path)
		return err
	})
	t.add(s, "files mkdir: p50 ms", "%.2f", true, quantile(r.latencies, 0.5))
}

// measurePublish publishes one file under new keys, and removes the keys.
func measurePublish(b *testing.B, s *side, t *table, clients int) {
	cid, err := s.add(s.hosts[0].rpc, bytes.NewReader(testkit.RandomBytes(100)), "cid-version=1")
	if err != nil {
		b.Fatal(err)
	}
	keys := make([]string, 80)
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%x", testkit.RandomBytes(8))
	}
	each := func(clients int, command string, params ...string) loadResult {
		return load(b, s, clients, keys, func(host int, key string) error {
			_, err := s.command(host, command, append([]string{params[0] + key}, params[1:]...)...)
			return err
		})
	}
	each(8, "key/gen", "arg=")
	r := each(clients, "name/publish", "key=", "arg=/ipfs/"+cid)
	t.add(s, fmt.Sprintf("name publish, %d clients: p50 ms", clients), "%.2f", true,
		quantile(r.latencies, 0.5))
	each(1, "key/rm", "arg=")
}
