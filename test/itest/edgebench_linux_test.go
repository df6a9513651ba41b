package itest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// BenchmarkFarMember measures writes on three near peers with two copies of each pin: alone, with a
// fourth holder 80 ms away, and with an edge there. The three clusters take turns, so that other
// load affects them alike. It needs root:
//
//	go test ./test/itest -run '^$' -bench FarMember -benchtime 1x
func BenchmarkFarMember(b *testing.B) {
	const (
		warmUp = 5
		rounds = 100
		size   = 100 << 10
	)
	n := newInternet(b)
	near := n.addHost(uplink{})
	far := n.addHost(uplink{line: lineQuality{roundTrip: 80 * time.Millisecond}})
	writes := slices.Concat(
		startNear(b, near, nil).timedWrites("near only"),
		startNear(b, near, far).timedWrites("far holder"),
		startNear(b, near, far, "--edge").timedWrites("far edge"))
	for round := range warmUp + rounds*b.N {
		for i := range writes {
			w := &writes[(i+round)%len(writes)]
			content := testkit.RandomBytes(size)
			began := time.Now()
			if err := w.write(round%3, content); err != nil {
				b.Fatalf("%s: %v", w.name, err)
			}
			if round >= warmUp {
				w.times = append(w.times, time.Since(began).Round(100*time.Microsecond))
			}
		}
	}
	for _, w := range writes {
		slices.Sort(w.times)
		b.Logf("%-18s median %8v, 90th percentile %8v", w.name, w.times[len(w.times)/2],
			w.times[len(w.times)*9/10])
	}
	b.ReportMetric(0, "ns/op")
}

// timedWrite is one kind of write through one of the three near peers of a cluster.
type timedWrite struct {
	name  string
	write func(through int, content []byte) error
	times []time.Duration
}

// startNear starts three near peers, and a fourth on the host far with its flags, if any.
func startNear(b *testing.B, near, far *netHost, flags ...string) *Cluster {
	c := newCluster(b)
	b.Cleanup(c.end)
	var contacts []string
	for i := range 3 {
		contacts = append(contacts, c.listenAt(c.prepare(fmt.Sprint("peer", i+1)), near))
	}
	if far != nil {
		p := c.prepare("far")
		c.listenAt(p, far)
		p.flags = flags
	}
	for _, p := range c.Peers {
		changeSettings(b, p, func(s map[string]any) {
			set(s, "cluster", "peers", contacts)
			set(s, "cluster", "replication_min", 2)
			set(s, "cluster", "replication_max", 2)
		})
	}
	c.RestartReady(c.Peers[:3]...)
	for _, p := range c.Peers[3:] {
		c.Restart(p)
	}
	for _, p := range c.Peers[:3] {
		Eventually(b, time.Minute, func() error { return p.reaches(len(c.Peers)) })
	}
	return c
}

// listenAt gives a prepared peer an S3 API, and moves it to a host that it shares with others. It
// returns its address for them.
func (c *Cluster) listenAt(p *Peer, h *netHost) string {
	h.install(p)
	ip := h.ip4()
	api, err := url.Parse(p.API)
	c.must(nil, err)
	port, err := strconv.Atoi(api.Port())
	c.must(nil, err)
	base := port - 95 // see prepare
	addr := net.JoinHostPort(ip, strconv.Itoa(base+96))
	p.S3 = localURL(base + 98)
	changeSettings(c.t, p, func(s map[string]any) {
		set(s, "cluster", "listen", addr)
		set(s, "s3", "listen", localAddr(base+98))
		set(s, "ipfs", "Addresses", map[string]any{
			"Swarm": []string{fmt.Sprintf("/ip4/%s/tcp/%d", ip, base+1)}})
	})
	return addr
}

func (c *Cluster) timedWrites(label string) []timedWrite {
	c.As(mustToken(c.t, c.Peers[0], `"admin"`))
	var key api.S3Key
	c.Peers[0].postFor(c.t, "/access/s3keys", `{"kind": "on-ipfs"}`, &key)
	var clients []*s3.Client
	for _, p := range c.Peers[:3] {
		clients = append(clients, s3.New(s3Client(p.S3, key).Options(),
			func(o *s3.Options) { o.HTTPClient = p.newClient() }))
	}
	ctx, bucket := c.t.Context(), new("timed")
	c.must(clients[0].CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket}))
	return []timedWrite{
		{name: label + ", add", write: func(through int, content []byte) error {
			_, err := c.Peers[through].Add(content, "")
			return err
		}},
		{name: label + ", S3 put", write: func(through int, content []byte) error {
			_, err := clients[through].PutObject(ctx, &s3.PutObjectInput{Bucket: bucket,
				Key: new(rand.Text()), Body: bytes.NewReader(content)})
			return err
		}},
	}
}
