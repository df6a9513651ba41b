package bench

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// previousSuffix ends the names of the sides that run the program in previousVariable.
const previousSuffix = "-before"

// contender is a side of BenchmarkEveryday. Its hosts get the calls of a job in turn.
type contender struct {
	*side
	program   string                     // of its nodes and its commands
	home      string                     // the commands' home directory, which has no settings
	s3Keys    map[string]aws.Credentials // by bucket
	responses []*bytes.Buffer            // reused by each job
}

func (c *contender) isKubo() bool { return c.name == "kubo" }

// startContender starts the side with a name such as "kubo", "one" or "three-before".
func startContender(b *testing.B, name string) *contender {
	c := &contender{side: &side{client: newClient()}, home: b.TempDir()}
	if name == "kubo" {
		c.side, c.program = startPlainKubo(b), itest.Kubo(b)
		c.name = name
		return c
	}
	peers, isPrevious := strings.CutSuffix(name, previousSuffix)
	c.name, c.program = name, os.Getenv(programVariable)
	if isPrevious {
		c.program = os.Getenv(previousVariable)
	} else if c.program == "" {
		c.program = itest.Underlay(b)
	}
	cluster := itest.StartProgram(b, c.program, "--no-endpoint", "--peers",
		map[string]string{"one": "1", "three": "3"}[peers])
	leader := cluster.Leader() // comes last, so that a follower gets a job of one call
	for _, p := range append(cluster.Others(leader), leader) {
		c.hosts = append(c.hosts, hostOf(p))
	}
	c.createBuckets(b)
	return c
}

// createBuckets creates a bucket of each kind, with the kind as its name.
func (c *contender) createBuckets(b *testing.B) {
	rest, err := client.New(client.Options{URL: c.hosts[0].rpc})
	testkit.Must(b, err)
	defer rest.Close()
	c.s3Keys = make(map[string]aws.Credentials)
	for _, kind := range []string{api.OnIPFS, api.Private} {
		key, err := rest.CreateS3Key(b.Context(),
			api.S3KeyRequest{GrantRequest: api.GrantRequest{Kind: kind}})
		testkit.Must(b, err)
		c.s3Keys[kind] = aws.Credentials{AccessKeyID: key.ID, SecretAccessKey: key.Secret}
		_, _, err = c.perform(b.Context(), []call{s3Call(http.MethodPut, kind, nil)}, 1)
		testkit.Must(b, err)
	}
}

// awaitQuiet waits for the background work after a job, such as the third copy. Longer jobs need a
// longer quiet time. It gives up on a side that stays busy.
func (c *contender) awaitQuiet(b *testing.B, worked time.Duration) {
	const limit = 5 * time.Second
	window := min(max(worked/10, 4*time.Millisecond), 100*time.Millisecond)
	for began := time.Now(); time.Since(began) < limit; {
		before := cpuTime(b, c.pids())
		syncs.Sleep(b.Context(), window)
		if cpuTime(b, c.pids())-before < window/5 {
			break
		}
	}
}

// startProfiles starts a processor profile of each peer. stop writes them to PREFIX.N.pprof.
func (c *contender) startProfiles(b *testing.B, prefix string) (stop func()) {
	if c.isKubo() {
		return func() {}
	}
	var clients []*rawClient
	for _, h := range c.hosts {
		address := hostPort(b, h.rpc)
		peer, err := dialRaw(address, readBuffer)
		testkit.Must(b, err)
		b.Cleanup(func() { peer.conn.Close() })
		_, err = fmt.Fprintf(peer.conn,
			"GET /debug/pprof/profile?seconds=600 HTTP/1.1\r\nHost: %s\r\n\r\n", address)
		testkit.Must(b, err)
		clients = append(clients, peer)
	}
	return func() {
		for i, peer := range clients {
			// net/http cancels the request then, and its handler sends the profile so far.
			testkit.Must(b, peer.conn.(*net.TCPConn).CloseWrite())
			var profile bytes.Buffer
			_, err := peer.receive(&profile)
			testkit.Must(b, err)
			testkit.WriteFile(b, fmt.Sprintf("%s.%d.pprof", prefix, i+1), profile.Bytes())
		}
	}
}
