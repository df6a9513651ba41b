package s3test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// server is a server under load. The client is cheap, because it shares the processors.
type server struct {
	name   string
	urls   []string
	pids   []int
	key    aws.Credentials // without one, requests are not signed
	signer *v4.Signer
	client *http.Client
}

func newServer(name, id, secret string) *server {
	return &server{name: name, key: aws.Credentials{AccessKeyID: id, SecretAccessKey: secret},
		signer: v4.NewSigner(),
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64,
			DisableCompression: true}}}
}

func (s *server) do(n int, method, path string, body []byte) error {
	r, err := http.NewRequest(method, s.urls[n%len(s.urls)]+path, bytes.NewReader(body))
	if err == nil && s.key.HasKeys() {
		r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		err = s.signer.SignHTTP(r.Context(), s.key, r, "UNSIGNED-PAYLOAD", "s3", region, time.Now())
	}
	if err != nil {
		return err
	}
	answer, err := s.client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if _, err = io.Copy(io.Discard, answer.Body); answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s of %s: %s", method, path, s.name, answer.Status)
	}
	return err
}

// busy returns the processor time that the server has used.
func (s *server) busy(b *testing.B) (sum time.Duration) {
	for _, pid := range s.pids {
		for _, ticks := range bytes.Fields(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat",
			pid)))(b))[13:15] {
			sum += must(time.ParseDuration(string(ticks) + "0ms"))(b)
		}
	}
	return sum
}

// measure prints the rate of n calls, each of so many units.
func (s *server) measure(b *testing.B, what string, clients, n, units int, call func(int) error) {
	var g errgroup.Group
	var next, retries atomic.Int64
	began, busy := time.Now(), s.busy(b)
	for range clients {
		g.Go(func() (err error) {
			for i := int(next.Add(1)); i <= n && err == nil; i = int(next.Add(1)) {
				err = call(i - 1)
				for try := 0; err != nil && try < 10; try++ { // SeaweedFS fails some under load
					retries.Add(1)
					err = call(i - 1)
				}
			}
			return err
		})
	}
	check(b, g.Wait())
	fmt.Printf("%-22s %-22s %6.0f/s, %9s of the servers' processors each, %d retries\n", s.name, what,
		float64(n*units)/time.Since(began).Seconds(), (s.busy(b)-busy)/time.Duration(n*units),
		retries.Load())
}

func (s *server) write(b *testing.B, objects, mib int) {
	itest.Eventually(b, time.Minute, func() error { return s.do(0, "PUT", "/bench", nil) })
	itest.Eventually(b, time.Minute, func() error {
		return s.do(0, "PUT", "/bench/first", testkit.RandomBytes(4096))
	})
	s.measure(b, "PUT 4 KiB, 64 clients", 64, objects, 1, func(i int) error {
		return s.do(i, "PUT", fmt.Sprint("/bench/", i), testkit.RandomBytes(4096))
	})
	large := testkit.RandomBytes(mib << 20)
	s.measure(b, "PUT large, MiB", 1, 3, mib, func(i int) error {
		for at := 0; at < len(large); at += 64 << 10 { // so that no block is stored already
			binary.BigEndian.PutUint32(large[at:], uint32(i))
		}
		return s.do(0, "PUT", fmt.Sprint("/bench/large", i), large)
	})
}

func (s *server) read(b *testing.B, objects, mib int, path func(key string) string) {
	s.measure(b, "GET 4 KiB, 64 clients", 64, objects, 1, func(i int) error {
		return s.do(i, "GET", path(fmt.Sprint(i)), nil)
	})
	s.measure(b, "GET large, MiB", 1, 6, mib, func(i int) error {
		return s.do(0, "GET", path(fmt.Sprint("large", i%3)), nil)
	})
}

// BenchmarkS3 writes and reads BENCH_OBJECTS small objects, and three of BENCH_MIB MiB.
func BenchmarkS3(b *testing.B) {
	objects, mib := testkit.EnvInt(b, "BENCH_OBJECTS", 5000), testkit.EnvInt(b, "BENCH_MIB", 100)
	inBucket := func(key string) string { return "/bench/" + key }
	for _, peers := range []string{"3", "1"} {
		b.Run("peers="+peers, func(b *testing.B) {
			c := start(b, "", "--peers", peers)
			key := c.newUser(b).key
			s, gateway := newServer("underlay, "+peers, key.ID, key.Secret), newServer("its gateway", "", "")
			for _, p := range c.Peers {
				s.urls, s.pids = append(s.urls, p.S3), append(s.pids, p.PID)
				gateway.urls, gateway.pids = append(gateway.urls, p.Gateway), s.pids
			}
			s.write(b, objects, mib)
			cids := make(map[string]string)
			check(b, c.api.StatusAll(b.Context(), client.StatusOptions{}, func(p client.PinStatus) error {
				cids[p.Name] = p.Cid
				return nil
			}))
			itest.Eventually(b, time.Minute, func() error {
				return c.Peers[0].PinnedOn(cids["s3://bench/large2"], len(c.Peers))
			})
			s.read(b, objects, mib, inBucket)
			gateway.read(b, objects, mib, func(key string) string {
				return "/ipfs/" + cids["s3://bench/"+key]
			})
		})
	}
	b.Run("seaweedfs", func(b *testing.B) {
		s := startSeaweed(b)
		s.write(b, objects, mib)
		s.read(b, objects, mib, inBucket)
	})
}

// startSeaweed starts one SeaweedFS with its defaults: one copy, and no sync.
func startSeaweed(b *testing.B) *server {
	if _, err := exec.LookPath("weed"); err != nil {
		b.Skip("weed is not installed")
	}
	base, dir := itest.FreePorts(b), b.TempDir()
	args := []string{"server", "-dir", dir, "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1", "-s3",
		"-master.telemetry=false", "-s3.port.iceberg=0", "-volume.max=32",
		"-master.volumeSizeLimitMB=256",
		"-s3.localSocket", dir + "/s3", "-filer.localSocket", dir + "/filer"}
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		args = append(args, fmt.Sprintf("-%s.port=%d", part, base+i),
			fmt.Sprintf("-%s.port.grpc=%d", part, base+10+i))
	}
	cmd := exec.CommandContext(b.Context(), "weed", args...)
	cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir, "TMPDIR=" + dir, "AWS_ACCESS_KEY_ID=" + rootKey,
		"AWS_SECRET_ACCESS_KEY=" + rootSecret, "AWS_EC2_METADATA_DISABLED=true"}
	check(b, cmd.Start())
	b.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	s := newServer("SeaweedFS", rootKey, rootSecret)
	s.urls, s.pids = []string{fmt.Sprint("http://127.0.0.1:", base)}, []int{cmd.Process.Pid}
	return s
}
