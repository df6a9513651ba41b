package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// nameLoad publishes names repeatedly, through one peer after the other. No peer returns an older
// value of a name than the latest acknowledged one.
type nameLoad struct {
	*clients
	peers      []*Peer
	publishers []*publisher
}

// publisher has one name. A value without acknowledgement may have taken effect.
type publisher struct {
	key, name string
	values    string // directory of the published paths
	tried     int    // latest published value
	acked     int    // latest acknowledged value; 0 means none
}

func publications(r *trial) workload {
	l := &nameLoad{clients: newClients(r.t, 0), peers: r.Peers}
	content := r.add(r.Peers[0], []byte("content"), "cid-version=1")
	for i := range 4 {
		key := fmt.Sprint("key", i)
		p := &publisher{key: key, name: r.Peers[i%3].keyCommand(r.t, "key/gen", key).Id,
			values: "/ipfs/" + content + "/"}
		l.publishers = append(l.publishers, p)
		l.run(key, 10*time.Millisecond, func(n int) error { return l.publish(p, l.peers[n%3]) })
	}
	return l
}

func (l *nameLoad) publish(p *publisher, through *Peer) error {
	p.tried++
	if _, err := through.RPC("name/publish", p.values+strconv.Itoa(p.tried), "resolve=false",
		"key="+p.key); err != nil {
		return err
	}
	l.mu.Lock()
	p.acked = p.tried
	l.mu.Unlock()
	for _, q := range l.peers {
		if got, err := p.read(q); err == nil && got != p.tried {
			l.t.Errorf("%s on %s has the value %d, but %s has acknowledged %d", p.key, q.Name, got,
				through.Name, p.tried)
		}
	}
	return nil
}

// read returns the value of the name on a peer.
func (p *publisher) read(through *Peer) (int, error) {
	body, err := through.RPC("name/resolve", p.name)
	if err != nil {
		return 0, err
	}
	var answer struct{ Path string }
	if err := json.Unmarshal([]byte(body), &answer); err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimPrefix(answer.Path, p.values))
}

func (l *nameLoad) progress() {
	for _, p := range l.publishers {
		l.await("values of "+p.key, 3, func() int { return p.acked })
	}
}

func (l *nameLoad) finish() {
	l.stop()
	for _, p := range l.publishers {
		for _, q := range l.peers {
			Eventually(l.t, time.Minute, func() error {
				got, err := p.read(q)
				if err == nil && (got < p.acked || got > p.tried) {
					l.t.Fatalf("%s on %s has the value %d, want one from %d (acknowledged) to %d (published)",
						p.key, q.Name, got, p.acked, p.tried)
				}
				return err
			})
		}
	}
}

// settingsLoad changes settings through all peers. In the end every peer has all acknowledged
// elements of a list, one of the values of a setting, and no refused change.
type settingsLoad struct {
	*clients
	c      *Cluster
	listed []string        // acknowledged bootstrap addresses
	values map[string]bool // of a setting that all clients change
}

func settingChanges(r *trial) workload {
	const clients = 6
	l := &settingsLoad{clients: newClients(r.t, 16), c: r.Cluster, values: make(map[string]bool)}
	for i := range clients {
		l.run(fmt.Sprint("client ", i), 300*time.Millisecond, func(n int) error {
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
	if _, err := p.RPC("config", "Addresses.NoAnnounce", `["/ip4/192.0.2.0/ipcidr/24"]`,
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
		if conf, err := p.RPC("config", "Addresses.NoAnnounce"); err != nil ||
			strings.Contains(conf, "192.0.2.0") {
			l.t.Errorf("Addresses.NoAnnounce on %s: %s, %v, want no refused value", p.Name, conf, err)
		}
		gateway, _ := p.sharedSettings(l.t)["Gateway"].(map[string]any)
		if value, _ := gateway["RootRedirect"].(string); !l.values[value] {
			l.t.Errorf("Gateway.RootRedirect on %s: %q, want a value of a client", p.Name, value)
		}
	}
	l.c.checkEqualSettings()
}

// requestLoad creates requests of the pinning service through all peers. Every peer has all
// acknowledged requests with their pins, until they are deleted.
type requestLoad struct {
	*clients
	c     *Cluster
	acked map[string]string // CIDs by request ID
}

func pinningRequestLoad(r *trial) workload {
	l := &requestLoad{clients: newClients(r.t, 25), c: r.Cluster, acked: make(map[string]string)}
	for i := range 8 {
		l.run(fmt.Sprint("client ", i), 500*time.Millisecond, func(n int) error {
			name := fmt.Sprintf("client %d request %d", i, n)
			made, err := r.Peers[i%len(r.Peers)].RequestPin(InlineCID(name), name)
			if err == nil {
				l.mu.Lock()
				defer l.mu.Unlock()
				l.acked[made.RequestID] = InlineCID(name)
			}
			return err
		})
	}
	return l
}

func (l *requestLoad) verify() {
	l.mu.Lock() // blocks the clients, which could else create requests faster than they are read
	defer l.mu.Unlock()
	for _, p := range l.c.running() {
		Eventually(l.t, time.Minute, func() error {
			pins, err := p.Allocations()
			if err != nil {
				return err
			}
			for id, cid := range l.acked {
				if got, err := p.PinRequest(id); err != nil || got.Pin.Cid != cid || got.Status != "pinned" {
					return fmt.Errorf("request %s on %s: %+v, %v, want status pinned", id, p.Name, got, err)
				}
				if pins[cid] == "" {
					return fmt.Errorf("%s has no pin of the request for %s", p.Name, cid)
				}
			}
			return nil
		})
	}
}

func (l *requestLoad) finish() {
	l.stop()
	for id := range l.acked {
		l.c.must(nil, l.c.Peers[0].DeleteRequest(id))
		for _, p := range l.c.Peers {
			if _, err := p.PinRequest(id); !isStatus(err, http.StatusNotFound) {
				l.t.Fatalf("deleted request %s on %s: %v, want status 404", id, p.Name, err)
			}
		}
	}
}
