package boottest

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/underlay/underlay/test/dnstest"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// dockerDNS is the resolver of containers in Docker.
const dockerDNS = "127.0.0.11"

// TestComposeAsKubo runs the services of ipfs.yaml for a client without a token. Each peer in turn
// is killed, and recreated at another address.
func TestComposeAsKubo(t *testing.T) {
	p := openProject(t, "deploy/container/ipfs.yaml", map[string]string{})
	resolver := dnstest.StartAt(t, dockerDNS+":53")
	resolver.ModifyReplies(func(reply *dns.Msg) {
		if len(reply.Answer) == 0 && reply.Question[0].Qtype == dns.TypeA {
			reply.Rcode = dns.RcodeNameError
		}
	})
	peers := make(map[string]container)
	publish := func() {
		var records []string
		for name, c := range peers {
			records = append(records, name+" 600 A "+c.addr)
		}
		resolver.Set(records...)
	}
	p.startBalancer() // no name resolves yet
	p.start("ipfs-secret").await(waitTimeout)
	names := []string{"ipfs-peer1", "ipfs-peer2", "ipfs-peer3"}
	for _, name := range names {
		peers[name] = p.start(name)
	}
	publish()
	app := &cluster{t: t, client: &http.Client{Timeout: time.Minute},
		contents: make(map[string][]byte)}
	app.awaitAnswersOf(names)
	check := p.Services["ipfs"].Healthcheck.Test[1:]
	peers[names[0]].must(check[0], check[1:]...)

	for n, name := range names {
		peers[name].crash()
		delete(peers, name)
		publish()
		app.addsAndReads(name + " is gone")
		p.numbers[name] = 20 + n
		peers[name] = p.start(name)
		publish()
		app.awaitAnswersOf(names)
		app.addsAndReads(name + " is back")
	}
}

// startBalancer runs the service ipfs with this machine's HAProxy, and with Docker's resolver.
func (p *project) startBalancer() {
	file, _, _ := strings.Cut(p.Services["ipfs"].Volumes[0], ":")
	cmd := exec.Command("unshare", "--mount", "sh", "-ec",
		`mount --bind "$0" /etc/resolv.conf; exec haproxy -db -f "$1"`,
		testkit.TempFile(p.t, "resolv.conf", "nameserver "+dockerDNS+"\noptions ndots:0\n"),
		filepath.Join(root, "deploy/container", file))
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	testkit.Must(p.t, cmd.Start())
	p.t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails if HAProxy has ended
		_ = cmd.Wait()         // returns an error about the signal
		if p.t.Failed() {
			p.t.Logf("haproxy:\n%s", &log)
		}
	})
}

// awaitAnswersOf waits until each of the named peers gets requests from the balancer.
func (c *cluster) awaitAnswersOf(names []string) {
	c.t.Helper()
	for _, name := range names {
		itest.Eventually(c.t, waitTimeout, func() error {
			got, err := c.get("http://127.0.0.1:5001/id")
			if err == nil && !bytes.Contains(got, []byte(`"peername":"`+name+`"`)) {
				err = fmt.Errorf("%s does not answer", name)
			}
			return err
		})
	}
}

// addsAndReads uses both ports of the balancer, often enough to reach every peer.
func (c *cluster) addsAndReads(state string) {
	c.t.Helper()
	for n := range 4 {
		content := bytes.Repeat(fmt.Append(nil, state, n), 100_000)
		cid, err := c.add("http://127.0.0.1:5001", content)
		if err != nil {
			c.t.Fatalf("%s: %v", state, err)
		}
		if got, err := c.get("http://127.0.0.1:8080/ipfs/" + cid); !bytes.Equal(got, content) {
			c.t.Fatalf("%s: the gateway sends %d of %d bytes: %v", state, len(got), len(content), err)
		}
	}
}
