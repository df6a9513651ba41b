package itest

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
	"golang.org/x/sync/errgroup"
)

const (
	bucketDelay = 30 * time.Millisecond
	benchDisk   = 512 << 20 // storage.max; the smallest with packs of the full size
	benchPack   = 64 << 20
	benchStream = 192 << 20 // bytes of each cold stream
	benchLeaf   = 256 << 10
)

// stampedFile is a large file that costs its reader little: noise, with a number in each block.
type stampedFile struct {
	noise []byte // one block
	seed  uint64
}

// ReadAt implements io.ReaderAt.
func (f stampedFile) ReadAt(p []byte, offset int64) (n int, _ error) {
	for n < len(p) {
		block, within := uint64(offset+int64(n))/benchLeaf, (offset+int64(n))%benchLeaf
		from := f.noise[within:]
		if within < 8 {
			from = binary.BigEndian.AppendUint64(nil, f.seed<<32|block)[within:]
		}
		n += copy(p[n:], from)
	}
	return n, nil
}

func stamped(seed uint64, size int64) *io.SectionReader {
	return io.NewSectionReader(stampedFile{testkit.Noise(0, benchLeaf), seed}, 0, size)
}

// proxyBuffers implements httputil.BufferPool.
type proxyBuffers struct{ pool sync.Pool }

func (p *proxyBuffers) Get() []byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
		return *b
	}
	return make([]byte, benchLeaf)
}

func (p *proxyBuffers) Put(b []byte) { p.pool.Put(&b) }

// distantMinIO starts MinIO with an empty bucket, behind a proxy that reports to watch.
func distantMinIO(b *testing.B, watch *bucketWatch) api.S3Access {
	minio := testkit.StartMinIO(b)
	key := api.S3Key{Grant: api.Grant{ID: minio.Key}, Secret: minio.Secret, Region: "us-east-1"}
	_, err := s3Client(minio.Endpoint, key).CreateBucket(b.Context(),
		&s3.CreateBucketInput{Bucket: new(storetest.Bucket)})
	testkit.Must(b, err)
	target, err := url.Parse(minio.Endpoint)
	testkit.Must(b, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.BufferPool, proxy.ErrorLog = new(proxyBuffers), log.New(io.Discard, "", 0)
	proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !watch.intercept(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	b.Cleanup(front.Close)
	watch.set(bucketDelay, false)
	return api.S3Access{Endpoint: front.URL, Key: minio.Key, Secret: minio.Secret}
}

// distantMemory is distantMinIO with a bucket in memory. Like a bucket on other machines, it leaves
// most of the processor to the peers.
func distantMemory(b *testing.B, watch *bucketWatch) api.S3Access {
	bucket := storetest.New(storetest.AWS())
	bucket.Intercept(watch.intercept)
	server := httptest.NewServer(bucket)
	b.Cleanup(server.Close)
	watch.set(bucketDelay, false)
	return api.S3Access{Endpoint: server.URL, Key: storetest.Key, Secret: storetest.Secret}
}

// coldBench is the cluster of BenchmarkCold, and the rows of its table.
type coldBench struct {
	coldReaders
	b             *testing.B
	large, pinned string
	small         []string
	rows          strings.Builder
}

func (c *coldBench) row(work, required, format string, figures ...any) {
	fmt.Fprintf(&c.rows, "| %s | %s | %s |\n", work, fmt.Sprintf(format, figures...), required)
}

// BenchmarkCold prints what cold packs cost in time and in requests. Only one of its two peers
// holds the content. The processor times are those of both, without the bucket's.
func BenchmarkCold(b *testing.B) {
	b.Run("minio", func(b *testing.B) { benchCold(b, distantMinIO) })
	b.Run("memory", func(b *testing.B) { benchCold(b, distantMemory) })
}

func benchCold(b *testing.B, start func(*testing.B, *bucketWatch) api.S3Access) {
	watch := new(bucketWatch)
	access := start(b, watch)
	settings := fmt.Sprintf(
		"storage: {max: %dB, cold: s3://%s/cold, s3_endpoint: %s, s3_key: %s, s3_secret: %s}",
		benchDisk, storetest.Bucket, access.Endpoint, access.Key, access.Secret)
	c := &coldBench{b: b,
		coldReaders: startHolder(b, ColdPace{Round: time.Hour, PackSize: benchPack}, watch, settings)}
	c.fill()
	c.measureUpload(access)
	c.measureFirstBytes()
	c.measureStreams()
	c.measureRepetition()
	c.measureCollection()
	c.measureFetch()
	c.measureSmallAdds()
	load := strings.Fields(string(testkit.ReadFile(b, "/proc/loadavg")))[0]
	fmt.Printf("\n### %s behind %s, at a load of %s\n\n| work | measured | required |\n"+
		"|---|---|---|\n%s\n", b.Name(), bucketDelay, load, &c.rows)
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// add streams a file to the holder.
func (c *coldBench) add(content io.Reader) string {
	body := io.MultiReader(
		strings.NewReader("--b\r\nContent-Disposition: form-data; name=file\r\n\r\n"),
		content, strings.NewReader("\r\n--b--\r\n"))
	answer, err := c.holder.send(http.MethodPost,
		c.holder.API+"/api/v0/add?cid-version=1", body, "multipart/form-data; boundary=b")
	testkit.Must(c.b, err)
	var added struct{ Hash string }
	testkit.Must(c.b, json.Unmarshal(answer, &added))
	return added.Hash
}

// fill adds the content that the large upload pushes off the disk.
func (c *coldBench) fill() {
	for range 15 {
		c.small = append(c.small, c.add(bytes.NewReader(testkit.RandomBytes(100_000))))
	}
	c.pinned = c.add(stamped(1, benchStream))
	c.addObject(c.b, stamped(2, benchStream))
	c.holder.awaitUploads(c.b)
}

// timed runs work on so many bytes. It returns the MiB/s, a text with them and the processor time,
// and the use of the bucket.
func (c *coldBench) timed(bytes int64, work func()) (rate float64, text string, use bucketUse) {
	c.watch.take()
	began, cpu := time.Now(), c.cpu()
	work()
	rate = float64(bytes) / (1 << 20) / time.Since(began).Seconds()
	return rate, fmt.Sprintf("%.0f MiB/s, %.1f CPU s/GiB", rate,
		(c.cpu()-cpu).Seconds()*(1<<30)/float64(bytes)), c.watch.take()
}

// measureUpload compares an add with two uploads of packs at a time, by the same client of S3.
func (c *coldBench) measureUpload(access api.S3Access) {
	const size, plainSize = 3 * benchDisk, benchDisk
	to, err := folder.Open(c.b.Context(), "s3://"+storetest.Bucket+"/plain",
		folder.Options{S3: access})
	testkit.Must(c.b, err)
	plain, _, _ := c.timed(plainSize, func() {
		var uploads sync.WaitGroup
		for worker := range 2 {
			uploads.Go(func() {
				for i := range plainSize / benchPack / 2 {
					if err := to.Create(c.b.Context(), fmt.Sprint(worker, "-", i), func(w io.Writer) error {
						_, err := io.Copy(w, stamped(0, benchPack))
						return err
					}); err != nil {
						c.b.Error(err)
					}
				}
			})
		}
		uploads.Wait()
	})
	rate, text, use := c.timed(size, func() {
		c.large = c.add(stamped(3, size))
		c.holder.awaitUploads(c.b)
	})
	c.row("an upload of three times the disk, until it is in the bucket", "70 %",
		"%.0f %% of %.0f MiB/s: %s", 100*rate/plain, plain, text)
	c.row("requests for a GiB written", "64", "%.0f", float64(use.all)*(1<<30)/size)
	c.measurePlainReads(to)
}

// measurePlainReads shows what this bucket gives without a peer. It reads the objects of
// measureUpload, 64 blocks at a time.
func (c *coldBench) measurePlainReads(from folder.Folder) {
	const perPack = benchPack / benchLeaf
	rate, _, _ := c.timed(benchStream, func() {
		var reads errgroup.Group
		reads.SetLimit(64)
		buffers := new(proxyBuffers)
		for i := range int64(benchStream / benchLeaf) {
			reads.Go(func() error {
				b := buffers.Get()
				defer buffers.Put(b)
				_, err := from.ReadAt(c.b.Context(), fmt.Sprint("0-", i/perPack), b, i%perPack*benchLeaf)
				return err
			})
		}
		testkit.Must(c.b, reads.Wait())
	})
	c.row("plain reads of blocks from that bucket, without a peer", "", "%.0f MiB/s", rate)
}

// open returns the body of a successful response.
func (c *coldBench) open(method, url, span string) io.ReadCloser {
	r, err := http.NewRequest(method, url, nil)
	testkit.Must(c.b, err)
	if span != "" {
		r.Header.Set("Range", span)
	}
	response, err := c.holder.http.Do(r)
	testkit.Must(c.b, err)
	if response.StatusCode >= http.StatusMultipleChoices {
		c.must(ReadResponse(response))
	}
	return response.Body
}

// drain reads a body, which must have at least so many bytes.
func (c *coldBench) drain(body io.ReadCloser, want int64) {
	defer body.Close()
	got, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, make([]byte, benchLeaf))
	if err != nil || got < want {
		c.b.Fatalf("got %d bytes, %v; want %d", got, err, want)
	}
}

func span(from, length int64) string { return fmt.Sprintf("bytes=%d-%d", from, from+length-1) }

func (c *coldBench) measureFirstBytes() {
	var files, ranges []float64
	trips := func(path, span string) float64 {
		began := time.Now()
		body := c.open(http.MethodGet, c.holder.Gateway+"/ipfs/"+path, span)
		took := time.Since(began) // the header leaves with the first byte
		c.drain(body, 1)
		return float64(took) / float64(bucketDelay)
	}
	for i, small := range c.small {
		files = append(files, trips(small, ""))
		ranges = append(ranges, trips(c.large, span(5*benchStream+int64(i)<<22, 1<<20)))
	}
	c.row("first byte of a cold file, and of a range", "2 round trips", "%.1f and %.1f",
		testkit.Median(files), testkit.Median(ranges))
}

// measureStreams reads a part of the large file of its own in each row, so that none is cached.
func (c *coldBench) measureStreams() {
	gateway := "/ipfs/" + c.large
	stream := func(name string, open func() io.ReadCloser) {
		_, text, use := c.timed(benchStream, func() { c.drain(open(), benchStream) })
		c.row(name, "60 MiB/s; 1.1", "%s; %.3f bytes fetched for each", text,
			float64(use.bytes)/benchStream)
	}
	// The later streams push this file out of the cache, before measureFetch reads it.
	stream("`cat`", func() io.ReadCloser {
		return c.open(http.MethodPost, c.holder.API+"/api/v0/cat?arg="+c.pinned, "")
	})
	stream("a cold stream", func() io.ReadCloser {
		return c.open(http.MethodGet, c.holder.Gateway+gateway, span(0, benchStream))
	})
	_, _, again := c.timed(benchPack, func() {
		end := span(benchStream-benchPack, benchPack)
		c.drain(c.open(http.MethodGet, c.holder.Gateway+gateway, end), benchPack)
	})
	c.row("a second read of its end", "none", "%d bytes fetched", again.bytes)
	stream("a CAR", func() io.ReadCloser {
		return c.open(http.MethodGet, fmt.Sprintf("%s%s?format=car&entity-bytes=%d:%d",
			c.holder.Gateway, gateway, benchStream, 2*benchStream-1), "")
	})
	object := func(through *Peer) func() io.ReadCloser {
		return func() io.ReadCloser {
			body, err := c.openObject(through)
			testkit.Must(c.b, err)
			return body
		}
	}
	stream("a stream through another member", func() io.ReadCloser {
		return c.open(http.MethodGet, c.other.Gateway+gateway, span(2*benchStream, benchStream))
	})
	stream("an S3 GET through another member", object(c.other)) // the holder caches nothing for it
	stream("an S3 GET", object(c.holder))
}

// measureFetch gives a pin a second holder.
func (c *coldBench) measureFetch() {
	c.askForSecondCopy(c.small[0])
	_, text, use := c.timed(benchStream, func() {
		c.must(c.holder.post("/pins/"+c.pinned+"?replication=2", ""))
		testkit.Await(c.b, "all reads", // cheaper than asking the peers
			func() bool { return c.watch.peek().bytes >= benchStream*99/100 })
		testkit.Await(c.b, "a second copy",
			func() bool { return c.holder.PinnedOn(c.pinned, 2) == nil })
	})
	c.row("a member's fetch", "60 MiB/s; 1.1", "%s; %.3f bytes fetched for each", text,
		float64(use.bytes)/benchStream)
	c.other.awaitUploads(c.b)
	c.must(c.holder.RPC("pin/rm", c.small[0], c.pinned)) // so that the peer can be drained again
}

// measureRepetition may count the probe of a peer, which is one GET a minute.
func (c *coldBench) measureRepetition() {
	_, _, added := c.timed(3*benchDisk, func() { c.add(stamped(3, 3*benchDisk)) })
	c.must(c.holder.RPC("pin/rm", c.large))
	_, _, pinned := c.timed(3*benchDisk, func() { c.must(c.holder.RPC("pin/add", c.large)) })
	c.row("the same file added again, and pinned again", "no GET, no PUT",
		"%d GETs and %d PUTs; %d and %d", added.gets, added.puts, pinned.gets, pinned.puts)
}

func (c *coldBench) measureCollection() {
	c.must(c.holder.RPC("pin/rm", c.small[1]))
	_, _, use := c.timed(benchStream, func() { c.must(c.holder.NodeRPC("repo/gc")) })
	c.row("a collection", "no GET", "%d GETs", use.gets)
}

// measureSmallAdds compares the medians of two clusters, which take turns with each add. In both,
// the peer that gets the adds leads and holds them. Otherwise chance would decide by a quarter.
func (c *coldBench) measureSmallAdds() {
	without := Start(c.b, "--peers=2", "--copies=1")
	for _, cluster := range []*Cluster{without, c.Cluster} {
		first := cluster.Peers[0]
		Eventually(c.b, time.Minute, func() error { // a new cluster refuses for a moment
			if out := cluster.shell().run("", "peers", "lead", "--api", first.API, first.Name); out.code != 0 {
				return errors.New(out.stderr)
			}
			return nil
		})
		cluster.shell().must("peers", "drain", "--api", first.API, cluster.Peers[1].Name)
	}
	plain := without.Peers[0]
	compare := func() float64 {
		var took [2][]float64
		for range 300 {
			for i, p := range []*Peer{plain, c.holder} {
				began := time.Now()
				p.mustAdd(c.b, testkit.RandomBytes(1000), "")
				took[i] = append(took[i], time.Since(began).Seconds())
			}
		}
		return 100 * (testkit.Median(took[1])/testkit.Median(took[0]) - 1)
	}
	up := compare()
	c.watch.set(time.Minute, true)
	defer c.watch.set(0, false)
	c.row("a small add, with the bucket up and down, against no setting", "within 10 %",
		"%+.0f %% and %+.0f %%", up, compare())
}
