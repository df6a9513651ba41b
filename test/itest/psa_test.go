package itest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

// plainKubo is a stock kubo daemon outside the cluster.
type plainKubo struct {
	t    *testing.T
	repo string
}

// startPlainKubo starts a stock kubo daemon without other nodes until the test ends. Each further
// setting is a key and its value in JSON.
func startPlainKubo(t *testing.T, settings ...[]string) *plainKubo {
	t.Helper()
	k := &plainKubo{t: t, repo: filepath.Join(t.TempDir(), "ipfs")}
	k.run("init", "--profile", "autoconf-off,test")
	for _, setting := range append([][]string{
		{"Routing.Type", `"none"`}, {"HTTPRetrieval", `{"Enabled":false}`},
		{"AutoTLS", `{"Enabled":false}`},
		{"Addresses.Swarm", `["/ip4/127.0.0.1/tcp/0"]`},
	}, settings...) {
		k.run("config", "--json", setting[0], setting[1])
	}
	daemon := k.command("daemon")
	log, err := os.Create(filepath.Join(t.TempDir(), "kubo.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	daemon.Stdout, daemon.Stderr = log, log
	if err := daemon.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = daemon.Process.Signal(syscall.SIGTERM) // fails if it has ended
		_ = daemon.Wait()
	})
	Eventually(t, time.Minute, func() error {
		// Before this file exists, a client would open the repository itself.
		_, err := os.Stat(filepath.Join(k.repo, "api"))
		return err
	})
	return k
}

func (k *plainKubo) command(args ...string) *exec.Cmd {
	cmd := exec.Command(Kubo(k.t), args...)
	cmd.Env = append(os.Environ(), "IPFS_PATH="+k.repo, "IPFS_TELEMETRY=off")
	return cmd
}

func (k *plainKubo) run(args ...string) string {
	k.t.Helper()
	out, err := k.command(args...).CombinedOutput()
	if err != nil {
		k.t.Fatalf("ipfs %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Stock kubo uses the cluster as a remote pinning service, on both ports and through a balancer. It
// pins content that only its own node has.
func testPinRemoteOfKubo(t *testing.T, c *Cluster) {
	b, k := c.Balance(), startPlainKubo(t)
	file := filepath.Join(t.TempDir(), "file")
	for n, endpoint := range []string{b.PSA, b.API + "/psa"} {
		service, name := fmt.Sprint("cluster", n), fmt.Sprintf("my file %d", n)
		testkit.WriteFile(t, file, slices.Repeat([]byte(name), 100_000))
		k.run("pin", "remote", "service", "add", service, endpoint, "no-token-needed")
		if out := k.run("pin", "remote", "service", "ls", "--stat"); !strings.Contains(out,
			endpoint+" 0/0/0/0") {
			t.Errorf("pin remote service ls: %q, want %s 0/0/0/0", out, endpoint)
		}
		content := k.run("add", "-Q", file)
		if out := k.run("pin", "remote", "add", "--service", service, "--name", name,
			content); !strings.Contains(out, "pinned") {
			t.Errorf("pin remote add: %q, want pinned", out)
		}
		for _, p := range c.Peers {
			Eventually(t, time.Minute, func() error { return p.PinnedOn(content, len(c.Peers)) })
		}
		want := content + "\tpinned\t" + name
		if out := k.run("pin", "remote", "ls", "--service", service, "--name", name); out != want {
			t.Errorf("pin remote ls: %q, want %q", out, want)
		}
		if out := k.run("pin", "remote", "ls", "--service", service, "--cid", content, "--status",
			"queued,failed"); out != "" {
			t.Errorf("pin remote ls of failed requests: %q, want none", out)
		}
		k.run("pin", "remote", "rm", "--service", service, "--name", name)
		if out := k.run("pin", "remote", "ls", "--service", service, "--status",
			"queued,pinning,pinned,failed"); out != "" {
			t.Errorf("pin remote ls after rm: %q, want none", out)
		}
		for _, p := range c.Peers {
			if _, err := p.Allocation(content); err == nil {
				t.Errorf("%s is still pinned on %s", content, p.Name)
			}
		}
		k.run("pin", "remote", "service", "rm", service)
	}
	expectAllPages(t, c, k)
}

// expectAllPages checks that kubo's client lists more requests than fit on a page.
func expectAllPages(t *testing.T, c *Cluster, k *plainKubo) {
	const total = 45
	var want []string
	for n := range total {
		name := fmt.Sprintf("request %d", n)
		if _, err := c.Peers[n%len(c.Peers)].RequestPin(InlineCID(name), name); err != nil {
			t.Fatal(err)
		}
		want = append(want, InlineCID(name)+"\tpinned\t"+name)
	}
	k.run("pin", "remote", "service", "add", "cluster", c.Peers[0].PSA, "no-token-needed")
	Eventually(t, 30*time.Second, func() error {
		got := strings.Split(k.run("pin", "remote", "ls", "--service", "cluster"), "\n")
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			return fmt.Errorf("pin remote ls returns %d requests, want %d", len(got), len(want))
		}
		return nil
	})
}

// Pinning requests and pins of other APIs for the same content are independent, through whichever
// peers they come.
func testRequestsBesidePins(t *testing.T, c *Cluster) {
	added := c.Peers[0].mustAdd(t, []byte("pinned by both"), "cid-version=1")
	made, err := c.Peers[1].RequestPin(added, "ours")
	if err != nil {
		t.Fatal(err)
	}
	status := func(p *Peer, want string) {
		t.Helper()
		Eventually(t, 30*time.Second, func() error {
			got, err := p.PinRequest(made.RequestID)
			if err == nil && got.Status != want {
				err = fmt.Errorf("status of the request: %s, want %s: %v", got.Status, want, got.Info)
			}
			return err
		})
	}
	status(c.Peers[2], "pinned")
	c.must(c.Peers[2].RPC("pin/rm", added))
	status(c.Peers[0], "pinned") // the request still has its claim
	c.must(c.Peers[2].RPC("pin/rm", added))
	status(c.Peers[0], "failed")
	if list, err := c.Peers[1].PinRequests("status=failed", "name=ours"); err != nil ||
		list.Count != 1 {
		t.Errorf("failed requests: %+v, %v, want one", list, err)
	}
	c.must(c.Peers[0].RPC("pin/add", added))
	status(c.Peers[1], "pinned")
	if err := c.Peers[2].DeleteRequest(made.RequestID); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Peers[1].Allocation(added); err != nil {
		t.Errorf("deleting the request has removed the pin of another API: %v", err)
	}
	if _, err := c.Peers[0].PinRequest(made.RequestID); !isStatus(err, 404) {
		t.Errorf("deleted request: %v, want status 404", err)
	}
}

// Many clients create and delete requests for the same content at once, through all peers. Content
// with a request is always pinned, and nothing remains at the end.
func testManyRequestsForOneCid(t *testing.T, c *Cluster) {
	const each, rounds = 3, 8
	contents := []string{InlineCID("one of two"), InlineCID("two of two")}
	began := time.Now()
	defer func() {
		t.Logf("%d requests created and deleted in %s", each*rounds*len(c.Peers), time.Since(began))
	}()
	var g errgroup.Group
	for n := range each * len(c.Peers) {
		p, q, content := c.Peers[n%len(c.Peers)], c.Peers[(n+1)%len(c.Peers)], contents[n%len(contents)]
		g.Go(func() error {
			for range rounds {
				made, err := p.RequestPin(content, "")
				if err != nil {
					return err
				}
				if _, err := q.Allocation(content); err != nil {
					return fmt.Errorf("%s has a request but no pin: %w", content, err)
				}
				if err := q.DeleteRequest(made.RequestID); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, p := range c.Peers {
		list, err := p.PinRequests(anyStatus, "cid="+strings.Join(contents, ","))
		if err != nil || list.Count != 0 {
			t.Errorf("requests on %s: %+v, %v, want none", p.Name, list, err)
		}
		for _, content := range contents {
			if _, err := p.Allocation(content); !isStatus(err, 404) {
				t.Errorf("pin of %s on %s after the last request: %v, want status 404", content, p.Name, err)
			}
		}
	}
}

// A request right after an unpin through another peer creates a new pin.
func testRequestRightAfterUnpin(t *testing.T, c *Cluster) {
	content := InlineCID("pinned and unpinned")
	for n := range 30 {
		p, q, r := c.Peers[n%3], c.Peers[(n+1)%3], c.Peers[(n+2)%3]
		c.must(p.Do("POST", "/pins/"+content))
		if _, err := r.Allocation(content); err != nil { // waits until r has the pin
			t.Fatal(err)
		}
		c.must(q.Do("DELETE", "/pins/"+content))
		made, err := r.RequestPin(content, "")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.Allocation(content); err != nil {
			t.Fatalf("round %d: the content has a request but no pin: %v", n, err)
		}
		if err := q.DeleteRequest(made.RequestID); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Allocation(content); !isStatus(err, 404) {
			t.Fatalf("round %d: pin after the last request: %v, want status 404", n, err)
		}
	}
}

// An application of IPFS Cluster adds through the REST API, and searches the pinning service.
func TestServiceListsAllPins(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "psa.all_pins: true"))
	testkit.Must(t, c.Endpoint.restAdd("name=minutes&meta-type=document", []byte("minutes")))
	other := c.Endpoint.mustAdd(t, []byte("through the RPC API"), "")
	c.Acked(other)
	for query, want := range map[string]string{
		`meta={"type":"document"}`: `"name":"minutes"`,
		"cid=" + other:             `"requestid":"` + other + `"`,
	} {
		Eventually(t, time.Minute, func() error {
			got, err := c.Endpoint.Do("GET", c.Endpoint.API+"/psa/pins?status=pinned&"+query)
			return errors.Join(err, contains(string(got), want), contains(string(got), `"count":1,`))
		})
	}
}
