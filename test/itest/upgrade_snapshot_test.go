package itest

import (
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// tenantLists is a model of the pins and pinning requests of several tenants.
type tenantLists struct {
	*site
	tokens  []string
	present []map[string]string // for each tenant, its request ID by CID; empty for a plain pin
	all     []string            // the CIDs that were ever pinned
}

// After an upgrade and a rollback with writes, new members of both releases join from a snapshot
// that the previous release wrote. The second upgrade gives the right lists on all members.
func TestJoinFromASnapshotOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	old := Previous(t)
	l := &tenantLists{site: newSite(t, 3)}
	first, joinsOld, joinsNew := l.machines[0], l.machines[1], l.machines[2]
	l.configure("api", "admin_token", adminToken)
	l.configure("access", "tenants", true)
	l.use(adminToken)
	first.program = old
	l.found(1)
	for range 2 {
		l.tokens = append(l.tokens, mustToken(t, first, `"add", "pin"`))
		l.present = append(l.present, make(map[string]string))
	}
	l.change("before the upgrade")
	l.switchTo(first, "")
	l.change("after the upgrade")
	l.check()
	l.switchTo(first, old)
	l.change("after the rollback")

	// A recovery is the only way to get a snapshot at once. It drops the whole log.
	l.Stop(first)
	data := filepath.Join(first.dir, "data")
	recovery := exec.Command(old, "recover-majority", "--data-dir", data, "--yes")
	recovery.Env = environ()
	if out, err := recovery.CombinedOutput(); err != nil {
		t.Fatalf("recover-majority: %v: %s", err, out)
	}
	l.RestartReady(first)
	joinsOld.program = old
	l.Peers = l.machines
	l.As(adminToken)
	for _, p := range []*Peer{joinsOld, joinsNew} {
		changeSettings(t, p, func(all map[string]any) {
			set(all, "cluster", "peers", []string{l.clusterAddr(0)})
		})
		l.RestartReady(p)
		files, err := filepath.Glob(filepath.Join(p.dir, "data", "cluster", "snapshots", "*.snap"))
		if err != nil || len(files) != 1 {
			t.Fatalf("%s has the snapshots %q, want one: %v", p.Name, files, err)
		}
	}
	l.learnIDs()
	l.change("after the joins")
	l.switchTo(first, "")
	l.switchTo(joinsOld, "")
	l.check()
	l.change("after the second upgrade")
	l.check()
}

// as returns the peers as a tenant uses them.
func (l *tenantLists) as(tenant int) []*Peer {
	return l.signed(func(r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+l.tokens[tenant])
	})
}

// change lets each tenant remove one earlier pin and one request, and add two of each.
func (l *tenantLists) change(phase string) {
	for tenant, present := range l.present {
		p := l.as(tenant)[0]
		removed := make(map[bool]bool) // by whether it was a plain pin
		for cid, request := range present {
			if removed[request == ""] {
				continue
			}
			removed[request == ""] = true
			delete(present, cid)
			if request == "" {
				l.must(p.RPC("pin/rm", cid))
			} else {
				l.must(nil, p.DeleteRequest(request))
			}
		}
		for i := range 2 {
			name := fmt.Sprint(phase, tenant, i)
			pinned, requested := InlineCID("pin "+name), InlineCID("request "+name)
			l.must(p.RPC("pin/add", pinned))
			request, err := p.RequestPin(requested, name)
			l.must(nil, err)
			present[pinned], present[requested] = "", request.RequestID
			l.all = append(l.all, pinned, requested)
		}
	}
}

// check compares the lists of the operator and of each tenant with the model, on every peer.
func (l *tenantLists) check() {
	everything := make(map[string]string)
	for tenant, present := range l.present {
		maps.Copy(everything, present)
		for _, p := range l.as(tenant) {
			l.checkPins(p, present)
			l.checkRequests(p, present)
		}
	}
	for _, p := range l.Peers {
		l.checkPins(p, everything)
	}
}

func (l *tenantLists) checkPins(p *Peer, want map[string]string) {
	for _, list := range []string{"POST /api/v0/pin/ls", "GET /allocations", "GET /pins"} {
		method, path, _ := strings.Cut(list, " ")
		body, err := p.Do(method, p.API+path)
		testkit.Must(l.t, err)
		for _, cid := range l.all {
			if _, wanted := want[cid]; strings.Contains(string(body), cid) != wanted {
				l.t.Errorf("%s through %s shows %s: %t, want %t", list, p.Name, cid, !wanted, wanted)
			}
		}
	}
}

func (l *tenantLists) checkRequests(p *Peer, present map[string]string) {
	want := slices.DeleteFunc(slices.Sorted(maps.Values(present)),
		func(request string) bool { return request == "" })
	for _, filter := range []string{anyStatus, "status=pinned"} {
		Eventually(l.t, time.Minute, func() error {
			list, err := p.PinRequests(filter, "limit=100")
			var got []string
			for _, r := range list.Results {
				got = append(got, r.RequestID)
			}
			if slices.Sort(got); err != nil || list.Count != len(want) || !slices.Equal(got, want) {
				return fmt.Errorf("%s lists %d requests with %s: %q, %v; want %q", p.Name, list.Count,
					filter, got, err, want)
			}
			return nil
		})
	}
}
