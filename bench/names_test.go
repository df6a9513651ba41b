package bench

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
)

// BenchmarkNames compares the keys and names of three peers with those of a plain kubo.
func BenchmarkNames(b *testing.B) {
	rounds := intSetting(b, roundsVariable, 5)
	for range b.N {
		sides := []*side{startPlainKubo(b), startOurs(b, inlineCIDs(1))}
		t := newTable()
		takeTurns(b, sides, t, rounds, []measurement{
			func(b *testing.B, s *side, t *table) { measureNames(b, s, t, 1) },
			func(b *testing.B, s *side, t *table) { measureNames(b, s, t, 8) },
		})
		fmt.Printf("\n### Keys and names against a single kubo, %d rounds\n\n%s\n", rounds, t.markdown())
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// startPlainKubo starts a single kubo with default settings and without other nodes.
func startPlainKubo(b *testing.B) *side {
	b.Helper()
	h := stock.New(b, 1).Hosts[0]
	h.InitKubo()
	return runKubo(h)
}

// runKubo starts the kubo of a host that has a repository.
func runKubo(h *stock.Host) *side {
	h.StartKubo()
	h.AwaitKubo()
	return &side{name: "stock", client: newClient(),
		hosts: []*host{{rpc: h.RPC(), pids: []int{h.Kubo.PID()}}}, gateway: h.Gateway()}
}

// command runs a command on a host, with parameters in the form name=value.
func (s *side) command(host int, command string, params ...string) ([]byte, error) {
	query := ""
	for _, p := range params {
		query += "&" + p
	}
	return s.request(http.MethodPost, s.hosts[host].rpc+"/api/v0/"+command+"?"+query)
}

// measureNames generates keys, publishes with them, and resolves their names.
func measureNames(b *testing.B, s *side, t *table, clients int) {
	b.Helper()
	const n = 120
	cid, err := s.add(s.hosts[0].rpc, bytes.NewReader(testkit.RandomBytes(100)), "cid-version=1")
	if err != nil {
		b.Fatal(err)
	}
	keys := make([]string, n)
	for i := range keys {
		keys[i] = fmt.Sprintf("key-%x", testkit.RandomBytes(8))
	}
	measure := func(what string, keys []string, do func(host int, key string) error) {
		r := load(b, s, clients, keys, do)
		t.add(s, fmt.Sprintf("%s, %d clients: p50 ms", what, clients), "%.2f", true,
			quantile(r.latencies, 0.5))
		t.add(s, fmt.Sprintf("%s, %d clients: p99 ms", what, clients), "%.2f", true,
			quantile(r.latencies, 0.99))
	}
	measure("key gen", keys, func(host int, key string) error {
		_, err := s.command(host, "key/gen", "arg="+key)
		return err
	})
	measure("name publish, first", keys, func(host int, key string) error {
		_, err := s.command(host, "name/publish", "arg=/ipfs/"+cid, "key="+key)
		return err
	})
	measure("name publish, again", keys, func(host int, key string) error {
		_, err := s.command(host, "name/publish", "arg=/ipfs/"+cid+"/other", "resolve=false", "key="+key)
		return err
	})
	names := s.names(b)
	names = slices.Concat(names, names, names)
	measure("name resolve", names, func(host int, name string) error {
		_, err := s.command(host, "name/resolve", "arg="+name)
		return err
	})
	measure("name resolve without cache", names, func(host int, name string) error {
		_, err := s.command(host, "name/resolve", "arg="+name, "nocache=true")
		return err
	})
	for _, key := range keys {
		if _, err := s.command(0, "key/rm", "arg="+key); err != nil {
			b.Fatal(err)
		}
	}
}

// names returns the names of all keys except self.
func (s *side) names(b *testing.B) (names []string) {
	b.Helper()
	body, err := s.command(0, "key/list")
	var list struct {
		Keys []struct{ Id string } // kubo's spelling
	}
	if err == nil {
		err = json.Unmarshal(body, &list)
	}
	if err != nil {
		b.Fatalf("%s: list keys: %v", s.name, err)
	}
	for _, key := range list.Keys[1:] {
		names = append(names, key.Id)
	}
	return names
}
