package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// nameLoad publishes names repeatedly, through one peer after the other. The keys of its ledger are
// the names.
type nameLoad struct {
	*ledger
	peers []*Peer
}

func publications(r *faultRun) workload {
	l := nameLoad{newLedger(r.t, 0, oneByOne(resolveName)), r.Peers}
	content := r.add(r.Peers[0], []byte("content"), "cid-version=1")
	for i := range 4 {
		key := fmt.Sprint("key", i)
		name := r.Peers[i%3].keyCommand(r.t, "key/gen", key).Id
		l.watch(name)
		l.run(key, pace(10*time.Millisecond), func(n int) error {
			path := fmt.Sprintf("/ipfs/%s/%d", content, n)
			ack := l.attempt(name, path)
			if _, err := r.Peers[n%3].RPC("name/publish", path, "resolve=false", "key="+key); err != nil {
				return err
			}
			ack()
			for _, p := range r.Peers {
				_ = l.check(p, name) // the peer may be down
			}
			return nil
		})
	}
	return l
}

func resolveName(p *Peer, name string) (string, error) {
	body, err := p.RPC("name/resolve", name)
	if err != nil {
		return "", err
	}
	var answer keyResponse
	err = json.Unmarshal([]byte(body), &answer)
	return answer.Path, err
}

func (l nameLoad) progress() {
	l.rush.Store(int64(6 * len(l.allKeys())))
	for _, name := range l.allKeys() {
		l.await("values of "+name, 3, func() int { return l.of(name).acked })
	}
}

func (l nameLoad) finish() {
	l.stop()
	l.expect(time.Minute, l.peers...)
}

// settingsLoad changes settings through all peers. In the end every peer has all acknowledged
// elements of a list, one of the values of a setting, and no refused change.
type settingsLoad struct {
	*clients
	c      *Cluster
	listed []string        // acknowledged bootstrap addresses
	values map[string]bool // of a setting that all clients change
}

func settingChanges(r *faultRun) workload {
	const clients = 6
	l := &settingsLoad{clients: newClients(r.t, 16), c: r.Cluster, values: make(map[string]bool)}
	for i := range clients {
		l.run(fmt.Sprint("client ", i), pace(300*time.Millisecond), func(n int) error {
			return l.change(r.Peers[(i+n)%len(r.Peers)], 1+n*clients+i)
		})
	}
	return l
}

func (l *settingsLoad) change(p *Peer, n int) error {
	_, err := p.RPC("bootstrap/add", bootstrapAddr(n))
	if status, ok := asStatus(err); ok && status < http.StatusInternalServerError {
		l.t.Errorf("bootstrap/add: %v", err)
	}
	_, _ = p.RPC("config", "Gateway.RootRedirect", strconv.Itoa(n)) // may fail and take effect
	if _, err := p.RPC("config", "Addresses.Announce", `["/ip4/192.0.2.0/tcp/4001"]`,
		"json=true"); err == nil {
		l.t.Error("a change of Addresses, which each peer has for itself, succeeds")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.values[strconv.Itoa(n)] = true; err == nil {
		l.listed = append(l.listed, bootstrapAddr(n))
	}
	return err
}

func (l *settingsLoad) finish() {
	l.stop()
	for _, p := range l.c.Peers {
		list, err := p.RPC("bootstrap/list")
		l.c.must(nil, err)
		for _, address := range l.listed {
			if !strings.Contains(list, strconv.Quote(address)) {
				l.t.Errorf("%s lacks the acknowledged bootstrap address %s", p.Name, address)
			}
		}
		if conf, err := p.RPC("config", "Addresses.Announce"); err != nil ||
			strings.Contains(conf, "192.0.2.0") {
			l.t.Errorf("Addresses.Announce on %s: %s, %v, want no refused value", p.Name, conf, err)
		}
		gateway, _ := p.sharedSettings(l.t)["Gateway"].(map[string]any)
		if value, _ := gateway["RootRedirect"].(string); !l.values[value] {
			l.t.Errorf("Gateway.RootRedirect on %s: %q, want a value of a client", p.Name, value)
		}
	}
	l.c.checkEqualSettings()
}

// requestLoad creates requests of the pinning service through all peers. Every peer has all
// acknowledged requests with their pins, until they are deleted. Its ledger has their CIDs by ID.
type requestLoad struct {
	*ledger
	c *Cluster
}

func pinningRequestLoad(r *faultRun) workload {
	l := requestLoad{newLedger(r.t, 25, oneByOne(readRequest)), r.Cluster}
	for i := range 8 {
		l.run(fmt.Sprint("client ", i), pace(500*time.Millisecond), func(n int) error {
			name := fmt.Sprintf("client %d request %d", i, n)
			made, err := r.Peers[i%len(r.Peers)].RequestPin(InlineCID(name), name)
			if err == nil {
				l.attempt(made.RequestID, InlineCID(name))()
			}
			return err
		})
	}
	return l
}

// readRequest returns the CID of a request. It fails until the content is pinned.
func readRequest(p *Peer, id string) (cid string, err error) {
	got, err := p.PinRequest(id)
	if isStatus(err, http.StatusNotFound) {
		return gone, nil
	}
	if err != nil || got.Status != "pinned" {
		return "", fmt.Errorf("%+v, %v, want status pinned", got, err)
	}
	_, err = p.Allocation(got.Pin.Cid)
	return got.Pin.Cid, err
}

func (l requestLoad) verify() { l.expect(time.Minute, l.c.running()...) }

func (l requestLoad) finish() {
	l.stop()
	for _, id := range l.allKeys() {
		l.c.must(nil, l.write(id, gone, func() error { return l.c.Peers[0].DeleteRequest(id) }))
		for _, p := range l.c.Peers {
			l.c.must(nil, l.check(p, id))
		}
	}
}
