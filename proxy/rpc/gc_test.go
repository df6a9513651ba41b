package rpc

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	corecommands "github.com/ipfs/kubo/core/commands"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

// collected parses the output of a garbage collection: how often it lists each block, and its
// errors.
func collected(t *testing.T, body string) (keys map[string]int, errs []string) {
	t.Helper()
	keys = make(map[string]int)
	dec := json.NewDecoder(strings.NewReader(body))
	for {
		var result corecommands.GcResult
		if err := dec.Decode(&result); err == io.EOF {
			return keys, errs
		} else if err != nil {
			t.Fatalf("decode %q: %v", body, err)
		}
		if result.Error != "" {
			errs = append(errs, result.Error)
			continue
		}
		keys[string(result.Key.Hash())]++
	}
}

func times(keys map[string]int, n *merkledag.ProtoNode) int { return keys[string(n.Cid().Hash())] }

func TestGCCollectsOnAllPeers(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 3)
	everywhere, first, last := branch(t, "everywhere"), branch(t, "on the first"),
		branch(t, "on the last")
	for _, r := range rigs {
		r.store(everywhere)
	}
	rigs[0].store(first)
	rigs[2].store(last)
	reply := rigs[1].post("repo/gc", nil)
	keys, errs := collected(t, reply.Text)
	if reply.StatusCode != http.StatusOK || len(errs) > 0 ||
		reply.Trailer.Get(fault.StreamError) != "" {
		t.Fatalf("status %d, errors %q, trailer %q", reply.StatusCode, errs,
			reply.Trailer.Get(fault.StreamError))
	}
	for name, n := range map[string]*merkledag.ProtoNode{"everywhere": everywhere, "first": first,
		"last": last} {
		if got := times(keys, n); got != 1 {
			t.Errorf("%s is listed %d times", name, got)
		}
		for _, r := range rigs {
			if r.has(n) {
				t.Errorf("%s is still on %s", name, r.self.ID())
			}
		}
	}
	for i, r := range rigs {
		if got := r.dropped.Load(); got != 1 {
			t.Errorf("peer %d dropped its unwanted pins %d times", i+1, got)
		}
	}
	if got := reply.Header.Get(member.Header); got != rigs[1].self.ID().String() {
		t.Errorf("answered by %q", got)
	}
	if got := reply.Header.Values("X-Chunked-Output"); len(got) != 1 || got[0] != "1" {
		t.Errorf("X-Chunked-Output is %q", got)
	}
}

func TestGCOfOnePeerLeavesTheOthersAlone(t *testing.T) {
	rigs := newRPCRigs(t, 2)
	loose := branch(t, "loose")
	for _, r := range rigs {
		r.store(loose)
	}
	reply := proxytest.Do(t, http.MethodPost, rigs[0].Command("repo/gc", nil), nil,
		member.Header, "peer-2")
	if keys, _ := collected(t, reply.Text); reply.StatusCode != http.StatusOK ||
		times(keys, loose) != 1 {
		t.Errorf("status %d, %s", reply.StatusCode, reply.Text)
	}
	if !rigs[0].has(loose) || rigs[1].has(loose) {
		t.Errorf("the block is on the first: %t, on the second: %t", rigs[0].has(loose),
			rigs[1].has(loose))
	}
}

// If a peer fails, the others still collect garbage, and its error comes at the end.
func TestGCReportsFailedPeers(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 3)
	down := rigs[1]
	down.self.SetAddr(down.self, "")
	for _, c := range []struct {
		name    string
		loose   bool // there is something to remove
		options []string
		status  int
		inBody  bool
	}{
		{"after some output", true, nil, http.StatusOK, false},
		{"without output", false, nil, http.StatusInternalServerError, false},
		{"silently", true, []string{"silent", "true"}, http.StatusInternalServerError, false},
		{"with errors in the stream", true, []string{"stream-errors", "1"}, http.StatusOK, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			loose := branch(t, c.name)
			if c.loose {
				rigs[2].store(loose)
			}
			reply := rigs[0].post("repo/gc", nil, c.options...)
			if rigs[2].has(loose) {
				t.Error("the last peer has not collected")
			}
			if reply.StatusCode != c.status {
				t.Errorf("status %d: %s", reply.StatusCode, reply.Text)
			}
			said := reply.Trailer.Get(fault.StreamError)
			if c.status != http.StatusOK {
				var failure proxytest.KuboError
				reply.Decode(t, &failure)
				said = failure.Message
			} else if _, errs := collected(t, reply.Text); (len(errs) == 1) != c.inBody {
				t.Errorf("errors in the stream: %q", errs)
			}
			if !strings.Contains(said, down.self.ID().String()) {
				t.Errorf("the error %q does not name the peer", said)
			}
		})
	}
}

func TestGCOutputFormats(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 2)
	for _, c := range []struct {
		name, prefix string
		options      []string
	}{
		{"text", "removed ", []string{"encoding", "text"}},
		{"quiet", "", []string{"encoding", "text", "quiet", "true"}},
	} {
		loose := branch(t, c.name)
		for _, r := range rigs {
			r.store(loose)
		}
		reply := rigs[0].post("repo/gc", nil, c.options...)
		if want := c.prefix + cid.NewCidV1(cid.Raw, loose.Cid().Hash()).String() +
			"\n"; reply.Text != want {
			t.Errorf("%s: %q, want %q", c.name, reply.Text, want)
		}
	}
	reply := rigs[0].post("repo/gc", nil, "quiet", "banana")
	if reply.StatusCode != http.StatusBadRequest || !strings.Contains(reply.Text, "banana") {
		t.Errorf("a bad option: %d, %s", reply.StatusCode, reply.Text)
	}
	if rigs[1].dropped.Load() != 2 {
		t.Error("an invalid request was forwarded")
	}
}

// A collection of the cluster responds like kubo's command on one peer.
func TestGCRespondsLikeKubo(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 2)
	for _, c := range []struct {
		method  string
		options []string
		header  []string
	}{
		{method: http.MethodHead}, {method: http.MethodGet}, {method: http.MethodOptions},
		{method: http.MethodPost},
		{http.MethodPost, nil, []string{"Origin", "https://other.example"}},
		{http.MethodPost, []string{"arg", "a"}, nil},
		{http.MethodPost, []string{"silent", "true"}, nil},
		{http.MethodPost, []string{"stream-errors", "true"}, nil},
		{http.MethodPost, []string{"enc", "text"}, nil},
		{http.MethodPost, []string{"encoding", "xml"}, nil},
		{http.MethodPost, []string{"encoding", "nonsense"}, nil},
	} {
		describe := func(header ...string) string {
			rigs[0].store(branch(t, "loose"))
			reply := proxytest.Do(t, c.method, rigs[0].Command("repo/gc", nil, c.options...), nil,
				append(header, c.header...)...)
			reply.Header.Del("Date")
			return fmt.Sprint(reply.StatusCode, reply.TransferEncoding, reply.Header, reply.Trailer,
				reply.Text)
		}
		describe() // removes the blocks of a new node
		if all, one := describe(), describe(member.Header, "peer-1"); all != one {
			t.Errorf("%v:\nall peers: %s\none peer:  %s", c, all, one)
		}
	}
}
