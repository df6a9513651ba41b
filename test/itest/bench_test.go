package itest

import (
	"os"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// Benchmarks of one peer and of a small cluster. `make bench` prints the figures; no limit applies.

// BenchmarkStart measures the time from the start of three new peers until all are ready, and their
// memory.
func BenchmarkStart(b *testing.B) {
	for range b.N {
		c := Start(b)
		b.ReportMetric(c.Startup.Seconds(), "s-to-ready")
		for name, kib := range c.memory() {
			b.ReportMetric(float64(kib)/1024, "MiB-"+name+"/peer")
		}
		c.close()
	}
	info, err := os.Stat(Underlay(b))
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(info.Size())/1e6, "MB-binary")
	b.ReportMetric(0, "ns/op") // meaningless here
}

// memory returns the average memory of the peers in KiB.
func (c *Cluster) memory() map[string]int {
	c.t.Helper()
	sum := make(map[string]int)
	for _, p := range c.Peers {
		memory, err := p.Memory()
		if err != nil {
			c.t.Fatal(err)
		}
		for name, kib := range memory {
			sum[name] += kib / len(c.Peers)
		}
	}
	return sum
}

// BenchmarkAdd256MiB adds 256 MiB with the stock client, and measures the time until the
// acknowledgement and until all peers hold the content.
func BenchmarkAdd256MiB(b *testing.B) {
	const size = 256 << 20
	c := Start(b)
	file := b.TempDir() + "/random"
	for range b.N {
		content := testkit.RandomBytes(size)
		testkit.WriteFile(b, file, content)
		began := time.Now()
		cid := lastLine(IPFS(b, "--api", Multiaddr(c.Peers[0].API), "add", "-Q", file))
		b.ReportMetric(size/(1<<20)/time.Since(began).Seconds(), "MiB/s-acknowledged")
		Eventually(b, time.Minute, func() error { return c.Peers[1].PinnedOn(cid, len(c.Peers)) })
		b.ReportMetric(size/(1<<20)/time.Since(began).Seconds(), "MiB/s-on-all-peers")
		c.Acked(cid)
	}
	b.ReportMetric(0, "ns/op")
}

// BenchmarkAddSmall adds files of 4 KiB through three peers in turn, one at a time.
func BenchmarkAddSmall(b *testing.B) {
	const files = 200
	c := Start(b)
	for range b.N {
		began := time.Now()
		for i := range files {
			content := testkit.RandomBytes(4096)
			c.add(c.Peers[i%len(c.Peers)], content, "")
		}
		b.ReportMetric(files/time.Since(began).Seconds(), "files/s")
	}
	b.ReportMetric(0, "ns/op")
}
