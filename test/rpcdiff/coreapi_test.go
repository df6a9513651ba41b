package rpcdiff

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	kuborpc "github.com/ipfs/kubo/client/rpc"
	iface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/core/coreiface/tests"
	"github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/test/itest"
)

// insideSuite is the environment variable of the process that runs kubo's suite. The suite has its
// own process, because a test whose subtests fail cannot pass.
const insideSuite = "UNDERLAY_COREAPI_SUITE"

// TestCoreAPI runs kubo's own tests of its API on our peers, through its Go client. All must pass,
// except those in coreAPIFailures.
func TestCoreAPI(t *testing.T) {
	suite := exec.Command(os.Args[0], "-test.run", "^TestInsideSuite$", "-test.v", "-test.parallel",
		"1", "-test.timeout", "5m")
	suite.Env = append(os.Environ(), insideSuite+"=1")
	out, err := suite.CombinedOutput()
	results := suiteResults(out)
	if len(results) < 100 {
		t.Fatalf("kubo's suite ran %d tests: %v\n%s", len(results), err, out)
	}
	known := coreAPIFailures()
	for name, result := range results {
		why, expected := known[name]
		switch {
		case result == "FAIL" && !expected:
			t.Errorf("kubo's test %s fails on our peers", name)
		case result == "PASS" && expected:
			t.Errorf("kubo's test %s passes now; remove it from coreAPIFailures (%s)", name, why)
		}
	}
	for name := range known {
		if results[name] == "" {
			t.Errorf("kubo's suite has no test %s; remove it from coreAPIFailures", name)
		}
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
	t.Logf("%d tests, %d of them known to fail", len(results), len(known))
}

// suiteResults returns the result of each test without subtests, from the verbose output.
func suiteResults(out []byte) map[string]string {
	resultLine := regexp.MustCompile(`^\s*--- (PASS|FAIL|SKIP): TestInsideSuite/(\S+)`)
	results := make(map[string]string)
	for lines := bufio.NewScanner(bytes.NewReader(out)); lines.Scan(); {
		if m := resultLine.FindStringSubmatch(lines.Text()); m != nil {
			results[m[2]] = m[1]
		}
	}
	for name := range results {
		for above := range results {
			if strings.HasPrefix(name, above+"/") {
				delete(results, above)
			}
		}
	}
	return results
}

// TestInsideSuite runs kubo's suite in the process that TestCoreAPI starts.
func TestInsideSuite(t *testing.T) {
	if os.Getenv(insideSuite) == "" {
		t.Skip("TestCoreAPI runs this test")
	}
	file := settingsFile(t, map[string]any{
		"Pubsub":       map[string]any{"Enabled": true},
		"Experimental": map[string]any{"FilestoreEnabled": true},
		"Provide":      map[string]any{"Enabled": true, "Strategy": "roots"},
	})
	p := &swarmProvider{
		alone: itest.Start(t, "--config", file, "--peers", "1"),
		// The suite expects that only the node that pins content provides it.
		together: itest.Start(t, "--config", file, "--peers", strconv.Itoa(mostNodes), "--copies", "1"),
	}
	tests.TestApi(p)(t)
}

// mostNodes is the size of the largest swarm that the suite asks for.
const mostNodes = 5

// swarmProvider gives the suite peers without earlier content. A single node is a cluster of one.
// Several nodes are the peers of one cluster, which have separate identities and find each other,
// providers and messages as separate nodes do. Requests to an offline node have the option offline.
type swarmProvider struct {
	alone, together *itest.Cluster
	first           int // the first peer of the next swarm, modulo mostNodes
}

// MakeAPISwarm implements tests.Provider.
func (p *swarmProvider) MakeAPISwarm(t *testing.T, ctx context.Context, _, online bool,
	n int) ([]iface.CoreAPI, error) {
	peers := p.alone.Peers
	if n > 1 {
		// Each swarm begins with another peer, because kubo keeps a resolved name in its cache even
		// after publishing it again.
		p.first++
		peers = slices.Concat(p.together.Peers, p.together.Peers)[p.first%mostNodes:][:n]
	}
	var apis []iface.CoreAPI
	for _, one := range peers {
		addr, err := multiaddr.NewMultiaddr(itest.Multiaddr(one.API))
		if err != nil {
			return nil, err
		}
		api, err := kuborpc.NewApi(addr)
		if err != nil {
			return nil, err
		}
		if err := wipe(one); err != nil {
			return nil, fmt.Errorf("wipe %s: %w", one.Name, err)
		}
		offline, err := api.WithOptions(options.Api.Offline(!online))
		if err != nil {
			return nil, err
		}
		apis = append(apis, suiteAPI{offline})
	}
	return apis, nil
}

// suiteAPI adapts kubo's RPC client to kubo's suite, which compares the error of a cancelled
// Publish with context.Canceled. The client wraps that error.
type suiteAPI struct{ iface.CoreAPI }

// PubSub implements iface.CoreAPI.
func (a suiteAPI) PubSub() iface.PubSubAPI { return suitePubSub{a.CoreAPI.PubSub()} }

type suitePubSub struct{ iface.PubSubAPI }

// Publish implements iface.PubSubAPI.
func (p suitePubSub) Publish(ctx context.Context, topic string, data []byte) error {
	err := p.PubSubAPI.Publish(ctx, topic, data)
	if errors.Is(err, context.Canceled) {
		return context.Canceled
	}
	return err
}

// wipe removes the pins, keys and blocks of earlier tests from a peer.
func wipe(p *itest.Peer) error {
	for _, list := range []struct{ command, pattern, remove string }{
		{"pin/ls?type=recursive&stream=true", `"Cid":"(\w+)"`, "pin/rm"},
		{"pin/ls?type=direct&stream=true", `"Cid":"(\w+)"`, "pin/rm"},
		{"key/list", `"Name":"([^"]+)"`, "key/rm"},
	} {
		command, query, _ := strings.Cut(list.command, "?")
		out, err := p.RPC(command, strings.FieldsFunc(query, func(r rune) bool { return r == '&' })...)
		if err != nil {
			return err
		}
		for _, m := range regexp.MustCompile(list.pattern).FindAllStringSubmatch(out, -1) {
			if m[1] == "self" {
				continue
			}
			if _, err := p.RPC(list.remove, m[1]); err != nil {
				return err
			}
		}
	}
	_, err := p.RPC("repo/gc", "quiet=true")
	return err
}
