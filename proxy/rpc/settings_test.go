package rpc

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

// fakeSettings applies changes to the repository of its own peer.
type fakeSettings struct {
	repo     string
	attempts int // how often Change calls run

	mu     sync.Mutex
	fault  error // returned by every call
	late   error // returned by Change after run
	synced int
}

func (s *fakeSettings) behave(change func(*fakeSettings)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s)
}

func (s *fakeSettings) Sync(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if consensus.IsStale(ctx) {
		return nil
	}
	s.synced++
	return s.fault
}

func (s *fakeSettings) Change(ctx context.Context,
	run func(string) bool) (changed bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fault != nil {
		return false, s.fault
	}
	for range s.attempts {
		changed = run(s.repo)
	}
	return changed, s.late
}

func (s *fakeSettings) syncs() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.synced
}

func TestReadsOfSettingsWaitForChanges(t *testing.T) {
	r := newRPCRig(t)
	for n, command := range []string{
		"config?arg=Pubsub.Router", "config/Pubsub.Router", "config/show",
		"config/profile/apply?arg=lowpower&dry-run=true",
		"bootstrap", "bootstrap/list", "pin/remote/service/ls", "pin/remote/ls?service=x",
		"pin/remote/rm?service=x", "pin/remote/add?service=x&arg=/ipfs/x",
	} {
		proxytest.Do(t, http.MethodPost, r.URL+"/api/v0/"+command, nil)
		if got := r.settings.syncs(); got != n+1 {
			t.Fatalf("%d calls of Sync after %s, want %d", got, command, n+1)
		}
	}
	r.settings.behave(func(s *fakeSettings) { s.fault = consensus.ErrNoLeader })
	reply := r.post("config/show", nil)
	var failure proxytest.KuboError
	reply.Decode(t, &failure)
	if reply.StatusCode != http.StatusServiceUnavailable || reply.Header.Get("Retry-After") == "" ||
		failure.Type != "error" {
		t.Errorf("without a leader: status %d, %+v, %v", reply.StatusCode, failure, reply.Header)
	}
	if reply := r.post("config/show", nil, "consistency", "stale"); reply.StatusCode != http.StatusOK {
		t.Errorf("a stale read: %d, %s", reply.StatusCode, reply.Text)
	}
}

// After a conflict the change is repeated from the same request.
func TestChangesOfSettingsAreRepeated(t *testing.T) {
	const peer1,
		peer2 = "/ip4/127.0.0.1/tcp/9/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA",
		"/ip4/127.0.0.1/tcp/8/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA"
	r := newRPCRig(t)
	r.settings.attempts = 3
	reply := r.upload("bootstrap/add", peer1+"\n"+peer2+"\n")
	if want := fmt.Sprintf(`{"Peers":["%s","%s"]}`, peer1, peer2) +
		"\n"; reply.StatusCode != http.StatusOK || reply.Text != want {
		t.Errorf("status %d: %s", reply.StatusCode, reply.Text)
	}
	if got := r.post("bootstrap", nil); !strings.Contains(got.Text, peer2) {
		t.Errorf("the list is %s", got.Text)
	}
}

// The result of the commit decides, not kubo's response for the scratch repository.
func TestRefusedChangesOfSettings(t *testing.T) {
	r := newRPCRig(t)
	for _, c := range []struct {
		name   string
		err    error
		status int
	}{
		{"not allowed", fault.With(http.StatusForbidden, fmt.Errorf("X is each peer's own")),
			http.StatusForbidden},
		{"no leader", consensus.ErrNoLeader, http.StatusServiceUnavailable},
		{"unknown", consensus.ErrUnknownOutcome, http.StatusGatewayTimeout},
		{"no space", consensus.ErrDiskFull, http.StatusInsufficientStorage},
	} {
		t.Run(c.name, func(t *testing.T) {
			r.settings.behave(func(s *fakeSettings) { s.late = c.err })
			reply := r.post("config", []string{"Pubsub.Router", "floodsub"})
			var failure proxytest.KuboError
			reply.Decode(t, &failure)
			if reply.StatusCode != c.status || failure.Message != c.err.Error() || failure.Type != "error" ||
				!strings.HasPrefix(reply.Header.Get("Server"), "kubo/") {
				t.Errorf("status %d, %+v, %v", reply.StatusCode, failure, reply.Header)
			}
		})
	}
}

// The response to a change waits for the other peers, but not long for an unreachable one.
func TestChangesOfSettingsReachTheOthers(t *testing.T) {
	rigs := newRPCRigs(t, 3)
	rigs[0].self.SetAddr(rigs[2].self, "")
	if reply := rigs[0].post("config",
		[]string{"Pubsub.Router", "floodsub"}); reply.StatusCode != http.StatusOK {
		t.Fatalf("status %d: %s", reply.StatusCode, reply.Text)
	}
	if rigs[1].settings.syncs() != 1 || rigs[2].settings.syncs() != 0 {
		t.Errorf("the others have synced %d and %d times", rigs[1].settings.syncs(),
			rigs[2].settings.syncs())
	}
	// A command without a change makes no peer sync.
	if reply := rigs[0].post("config",
		[]string{"No.Such.Key", "x"}); reply.StatusCode != http.StatusInternalServerError ||
		rigs[1].settings.syncs() != 1 {
		t.Errorf("status %d: %s", reply.StatusCode, reply.Text)
	}
}

// A configuration read from one peer is replaced on that peer, through any other.
func TestConfigurationReturnsToItsPeer(t *testing.T) {
	rigs := newRPCRigs(t, 2)
	shown := rigs[0].post("config/show", nil).Text
	reply := rigs[1].upload("config/replace", strings.Replace(shown, `"ResolveCacheSize":128`,
		`"ResolveCacheSize":64`, 1))
	if reply.StatusCode != http.StatusOK ||
		reply.Header.Get(member.Header) != rigs[0].self.ID().String() {
		t.Fatalf("status %d by %s: %s", reply.StatusCode, reply.Header.Get(member.Header), reply.Text)
	}
	for i, want := range []string{"64", "128"} {
		if got := rigs[i].post("config", []string{"Ipns.ResolveCacheSize"}).Text; !strings.Contains(
			got, want) {
			t.Errorf("peer %d has %s, want %s", i+1, got, want)
		}
	}
	for name, content := range map[string]string{"unknown peer": `{"Identity":{"PeerID":"x"}}`,
		"invalid JSON": "{"} {
		reply := rigs[1].upload("config/replace", content)
		if got := reply.Header.Get(member.Header); got != rigs[1].self.ID().String() {
			t.Errorf("%s: answered by %s", name, got)
		}
	}
	rigs[1].self.SetAddr(rigs[0].self, "")
	rigs[1].settings.behave(func(s *fakeSettings) {
		s.late = fault.Errorf(http.StatusForbidden, "Addresses is each peer's own")
	})
	if reply := rigs[1].upload("config/replace", shown); reply.StatusCode != http.StatusForbidden ||
		!strings.Contains(reply.Text, "a node that is down") {
		t.Errorf("while its peer is away: status %d: %s", reply.StatusCode, reply.Text)
	}
}

// Kubo saves address filters in the configuration, so they are changes of the settings.
func TestFiltersAreSettings(t *testing.T) {
	rigs := newRPCRigs(t, 2)
	for i, command := range []string{"swarm/filters/add", "swarm/filters/rm"} {
		reply := rigs[0].post(command, []string{"/ip4/10.5.0.0/ipcidr/16"})
		if reply.StatusCode != http.StatusOK || rigs[1].settings.syncs() != i+1 {
			t.Errorf("%s: status %d, %d syncs: %s", command, reply.StatusCode,
				rigs[1].settings.syncs(), reply.Text)
		}
	}
	rigs[0].settings.behave(func(s *fakeSettings) { s.late = consensus.ErrNoLeader })
	rigs[0].post("swarm/filters/add", []string{"/ip4/10.6.0.0/ipcidr/16"})
	if got := rigs[0].post("swarm/filters", nil).Text; strings.Contains(got, "10.6") {
		t.Errorf("after a refusal the filters are %s", got)
	}
}

func TestLongSettingsAreRefused(t *testing.T) {
	r := newRPCRig(t)
	reply := r.upload("config/replace", strings.Repeat(" ", maxSettings))
	if reply.StatusCode != http.StatusRequestEntityTooLarge {
		t.Errorf("status %d: %s", reply.StatusCode, reply.Text)
	}
}

// The API reads kubo's API settings when it starts, so later changes of them have no effect.
func TestSettingsOfTheAPIAreThoseOfItsStart(t *testing.T) {
	r := newRPCRig(t)
	if reply := r.post("config",
		[]string{"API.Authorizations", `{"x": {"AuthSecret": "bearer:y", "AllowedPaths": ["/api/v0"]}}`},
		"json", "true"); reply.StatusCode != http.StatusOK {
		t.Fatalf("status %d: %s", reply.StatusCode, reply.Text)
	}
	for _, command := range []string{"id", "repo/stat", "config/show"} {
		if reply := r.post(command, nil); reply.StatusCode != http.StatusOK {
			t.Errorf("%s: status %d: %s", command, reply.StatusCode, reply.Text)
		}
	}
	if reply := r.post("config",
		[]string{"Pubsub.Router", "floodsub"}); reply.StatusCode != http.StatusOK {
		t.Errorf("a change: status %d: %s", reply.StatusCode, reply.Text)
	}
}
