package boottest

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

const (
	regionName  = "eu-central-1"
	accountID   = "123456789012"
	clusterName = "boot"
	secretName  = "/underlay/" + clusterName + "/secret"
	genesisName = "/underlay/" + clusterName + "/genesis-1"
	operatorKey = "operator" // the ID of the operator's access key
)

// The states of an instance, as EC2 names them.
const (
	running      = "running"
	stopped      = "stopped"
	shuttingDown = "shutting-down"
	terminated   = "terminated"
)

// region is a mock of AWS. It enforces the rules on which a cluster relies: a volume is attached to
// one instance, a parameter is not overwritten by default, and a stack accepts signals only for its
// own resources. Otherwise it behaves as badly as assumptions.md allows.
type region struct {
	t *testing.T

	// Set before the first machine boots.
	throttles int // the number of refused requests of each action and instance

	mu        sync.Mutex
	instances map[string]*instance
	volumes   map[string]*volume
	store     testkit.ParameterStore
	packages  map[string]string // files by the path of their URL
	objects   map[string][]byte // the contents of buckets, by BUCKET/KEY
	signals   []stackSignal
	early     bool               // the stack has not reached Formed
	asked     map[string]int     // see nth
	addrs     int                // the number of used addresses
	refused   map[string]int     // refused requests to attach a volume, by instance
	onWrite   func(by *instance) // called after the write of the first members, before its response
}

// openRegion serves an empty region until the test ends.
func openRegion(t *testing.T) *region {
	t.Helper()
	r := &region{
		t: t, instances: make(map[string]*instance), volumes: make(map[string]*volume),
		packages: make(map[string]string), refused: make(map[string]int),
		objects: make(map[string][]byte), asked: make(map[string]int), throttles: 1,
	}
	r.store.Put(secretName, "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff")
	serve(t, imdsAddr+":80", http.HandlerFunc(r.serveMetadata))
	serve(t, regionAddr+":80", http.HandlerFunc(r.serveCall))
	return r
}

// serve serves HTTP at an address until the test ends.
func serve(t *testing.T, addr string, handler http.Handler) {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	var served sync.WaitGroup
	served.Go(func() { _ = server.Serve(l) }) // returns after Close
	t.Cleanup(func() {
		_ = server.Close()
		served.Wait()
	})
}

// nth counts an event, and returns its number among the equal ones, from 1. The caller must hold
// the lock.
func (r *region) nth(event ...string) int {
	key := strings.Join(event, " ")
	r.asked[key]++
	return r.asked[key]
}

// volume creates a volume for a slot: a new one, or a copy of from.
func (r *region) volume(slot string, from *volume) *volume {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	tags := map[string]string{"underlay:cluster": clusterName, "underlay:slot": slot}
	v := newVolume(r.t, fmt.Sprintf("vol-%017x", len(r.volumes)+1), tags, from)
	if from == nil {
		v.scrambleEnds()
	}
	r.volumes[v.id] = v
	return v
}

// caller returns the instance that has sent a request, or nil.
func (r *region) caller(req *http.Request) *instance {
	host, _, err := net.SplitHostPort(req.RemoteAddr)
	if err != nil {
		return nil
	}
	for _, i := range r.instances {
		if i.addr == host && i.state != terminated {
			return i
		}
	}
	return nil
}

// attach attaches a volume to an instance, unless it is in use.
func (r *region) attach(v *volume, i *instance) error {
	if v.holder != nil {
		if v.holder != i {
			r.refused[i.id]++
		}
		return fmt.Errorf("%s is attached to %s", v.id, v.holder.id)
	}
	v.holder, v.stale = i, 1
	return v.plugInto(i)
}

// setState changes the state of an instance. Termination detaches its volumes.
func (r *region) setState(i *instance, state string) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if i.state = state; state == terminated {
		r.detach(i)
	}
}

// takeVolumes detaches the volumes of an instance.
func (r *region) takeVolumes(i *instance) {
	r.t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.detach(i)
}

// detach detaches the volumes of an instance. The caller must hold the lock.
func (r *region) detach(i *instance) {
	r.t.Helper()
	for _, v := range r.volumes {
		if v.holder != i {
			continue
		}
		v.holder = nil
		if err := v.unplugFrom(i); err != nil {
			r.t.Errorf("detach %s: %v", v.id, err)
		}
	}
}

// genesis returns the record of the first members, or an empty text.
func (r *region) genesis() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if versions := r.store.Versions(genesisName); len(versions) > 0 {
		return versions[0].Value
	}
	return ""
}

// attempts returns the number of an instance's refused requests to attach a volume.
func (r *region) attempts(i *instance) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refused[i.id]
}

// object returns the object with the last key below a prefix of the form BUCKET/KEY.
func (r *region) object(prefix string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := ""
	for key := range r.objects {
		if strings.HasPrefix(key, prefix) {
			last = max(last, key)
		}
	}
	if last == "" {
		return nil, fmt.Errorf("find an object below %s: there is none", prefix)
	}
	return r.objects[last], nil
}

// sorted returns the instances in the order of their IDs.
func (r *region) sorted() []*instance {
	return slices.SortedFunc(maps.Values(r.instances),
		func(a, b *instance) int { return a.number - b.number })
}

// forgetGenesis deletes the record of the first members. A new stack of the same name starts
// without one.
func (r *region) forgetGenesis() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.Delete(genesisName)
}
