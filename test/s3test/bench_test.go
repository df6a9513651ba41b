package s3test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// benchBucket is a bucket under load.
type benchBucket struct {
	*server
	title, bucket string
	sent          map[string]int // the requests so far, by the name of the load
}

// BenchmarkS3 compares a bucket on IPFS with three servers of MinIO, of Garage and of the previous
// release, and with a private bucket. The buckets take turns for BENCH_ROUNDS rounds. Run it with
// -benchtime 1x, in an empty network namespace.
func BenchmarkS3(b *testing.B) {
	rounds := max(1, testkit.EnvInt(b, "BENCH_ROUNDS", 5))
	prepareNamespace(b)
	c := newBenchCluster(b, itest.Start(b))
	previous := newBenchCluster(b, itest.StartRelease(b, releases.Previous))
	all := []*benchBucket{
		c.server.newBucket(b, "on IPFS"),
		c.privateBucket(b),
		previous.server.newBucket(b, "release "+releases.Previous),
		startMinIO(b).newBucket(b, "MinIO"),
		startGarage(b, false).newBucket(b, "Garage"),
		startGarage(b, true).newBucket(b, "Garage with syncs"),
	}
	two := c.server.newBucket(b, "two copies")
	c.underlay(b, "copies", "2", "--bucket", two.bucket)
	table := "| work | bucket | rate | CPU ms | on IPFS / this | spread |\n" +
		"|---|---|---|---|---|---|\n"
	for _, l := range benchLoads() {
		b.Run(l.name, func(b *testing.B) {
			buckets := all
			if l.twoCopies {
				buckets = append(slices.Clone(all), two)
			}
			table += l.compare(b, buckets, rounds)
		})
	}
	fmt.Printf("\n%d rounds. CPU time is for a request, or for a MiB.\n\n%s\n", rounds, table)
}

// newBucket makes a bucket as soon as the server is ready.
func (s *server) newBucket(b *testing.B, title string) *benchBucket {
	name := "bench-" + strings.ToLower(strings.ReplaceAll(title, " ", "-"))
	itest.Eventually(b, time.Minute, func() error {
		return s.do(0, benchRequest{method: http.MethodPut, path: "/" + name}, nil)
	})
	return &benchBucket{server: s, title: title, bucket: name, sent: make(map[string]int)}
}

// compare runs the rounds of a load. It returns a row for each bucket, which compares it with the
// first.
func (l load) compare(b *testing.B, buckets []*benchBucket, rounds int) (rows string) {
	for _, on := range buckets {
		if l.needs != nil && on.sent[l.needs.name] == 0 {
			l.needs.run(b, on)
		}
	}
	rates, cpu := make(map[*benchBucket][]float64), make(map[*benchBucket][]float64)
	for round := range rounds {
		for i := range buckets {
			on := buckets[(round+i)%len(buckets)]
			f := l.run(b, on)
			rates[on], cpu[on] = append(rates[on], f.rate), append(cpu[on], f.cpu)
		}
	}
	unit := "per s"
	if l.mib > 0 {
		unit = "MiB/s"
	}
	for _, on := range buckets {
		ratios := make([]float64, rounds)
		for i := range ratios {
			ratios[i] = rates[buckets[0]][i] / rates[on][i]
		}
		rows += fmt.Sprintf("| %s | %s | %.0f %s | %.3f | %.2f | %.2f..%.2f |\n", l.title, on.title,
			testkit.Median(rates[on]), unit, testkit.Median(cpu[on]),
			testkit.Median(ratios), slices.Min(ratios), slices.Max(ratios))
	}
	return rows
}

// benchCluster is three peers with a key.
type benchCluster struct {
	*cluster
	user   user
	server *server
}

func newBenchCluster(b *testing.B, peers *itest.Cluster) benchCluster {
	c := benchCluster{cluster: behindBalancer(b, peers)}
	c.user = c.newUser(b, "--on-ipfs")
	c.server = newServer(b, c.user.key.ID, c.user.key.Secret)
	for _, p := range c.Peers {
		c.server.urls, c.server.pids = append(c.server.urls, p.S3), append(c.server.pids, p.PID)
	}
	return c
}

func (c benchCluster) privateBucket(b *testing.B) *benchBucket {
	empty := c.server.newBucket(b, "private")
	_, err := c.user.PutBucketEncryption(b.Context(), &s3.PutBucketEncryptionInput{
		Bucket: &empty.bucket,
		ServerSideEncryptionConfiguration: &types.ServerSideEncryptionConfiguration{
			Rules: []types.ServerSideEncryptionRule{{
				ApplyServerSideEncryptionByDefault: &types.ServerSideEncryptionByDefault{
					SSEAlgorithm: types.ServerSideEncryptionAes256}}}}})
	testkit.Must(b, err)
	return empty
}

// BenchmarkS3Memory prints the peak of a peer's anonymous memory while it stores and then serves an
// object, for two sizes and both kinds of bucket.
func BenchmarkS3Memory(b *testing.B) {
	c, noise := newBenchCluster(b, itest.Start(b)), testkit.RandomBytes(noiseBytes)
	buckets := []*benchBucket{c.server.newBucket(b, "on IPFS"), c.privateBucket(b)}
	table := "| object | bucket | peak of PUT, MiB | peak of GET, MiB |\n|---|---|---|---|\n"
	for _, mib := range []int64{largeBytes >> 20, 10 * largeBytes >> 20} {
		for _, on := range buckets {
			path := fmt.Sprint("/", on.bucket, "/", mib)
			put := c.peakMemory(b, putOf(path, noise, mib<<20))
			get := c.peakMemory(b, benchRequest{method: http.MethodGet, path: path, size: mib << 20})
			table += fmt.Sprintf("| %d MiB | %s | %d | %d |\n", mib, on.title, put, get)
		}
	}
	fmt.Printf("\n%s\n", table)
}

// peakMemory sends a request to the first peer, and returns the most MiB that it used meanwhile.
func (c benchCluster) peakMemory(b *testing.B, q benchRequest) (peak int) {
	defer c.server.settle(b)
	done := make(chan error, 1)
	go func() { done <- c.server.do(0, q, make([]byte, 256<<10)) }()
	for {
		peak = max(peak, must(c.Peers[0].Memory())(b)["anonymous"]>>10)
		select {
		case err := <-done:
			testkit.Must(b, err)
			return peak
		case <-time.After(20 * time.Millisecond):
		}
	}
}
