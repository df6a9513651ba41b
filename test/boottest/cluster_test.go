package boottest

import (
	"fmt"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// waitTimeout is the timeout for events that take seconds on an idle machine.
const waitTimeout = 4 * time.Minute

// everyPeer is the default of the stack's parameter Copies.
const everyPeer = "all"

// noToken is the value of the stack's parameter AdminTokenParameter for clients without a token.
const noToken = "none"

// slots returns the slots of a new cluster.
func slots() []string { return []string{"a", "b", "c"} }

// addedSlots returns the slots that tests may add.
func addedSlots() []string { return []string{"d", "e", "f"} }

// zoneOf returns the availability zone of a slot. The slots take three zones in turn.
func zoneOf(slot string) string { return regionName + slots()[(slot[0]-'a')%3] }

// cluster has the resources of the template: a volume and an instance for each slot, behind load
// balancers.
type cluster struct {
	t *testing.T
	*region
	name     string // the name of the stack
	balancer *balancer
	client   *http.Client
	copies   string // the stack's parameter; release applies it
	settings string // the same for SettingsVersion; empty: none
	token    string // the same for AdminTokenParameter
	userData string
	image    string // the root file system of new instances

	volumeOf map[string]*volume
	has      map[string]*instance // the latest instance of each slot

	pins     sync.Mutex
	contents map[string][]byte // the contents of acknowledged pins, by CID
}

// newCluster returns a cluster without instances.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	need(t)
	r := openRegion(t)
	c := &cluster{
		t: t, region: r, name: clusterName, copies: everyPeer, token: noToken,
		balancer: startBalancer(t),
		client:   &http.Client{Timeout: 30 * time.Second},
		image:    ubuntuLayer(t) + ":" + os.Getenv(imageVar),
		volumeOf: make(map[string]*volume), has: make(map[string]*instance),
		contents: make(map[string][]byte),
	}
	for _, slot := range slots() {
		c.volumeOf[slot] = c.volume(slot, nil)
	}
	c.release(os.Getenv(packageVar))
	return c
}

// formCluster boots a cluster and waits until all its peers have signalled the stack.
func formCluster(t *testing.T) *cluster {
	t.Helper()
	c := newCluster(t)
	c.form()
	return c
}

// form boots the first slots and waits until the balancers use them.
func (c *cluster) form() {
	c.t.Helper()
	for _, slot := range slots() {
		c.launch(slot)
	}
	for _, slot := range slots() {
		c.awaitSignal("Formed", c.has[slot])
	}
	c.awaitBalanced(slots()...)
}

// release sets the package that new instances install.
func (c *cluster) release(file string) {
	c.t.Helper()
	sum := sumOf(c.t, file)
	path := "/packages/" + sum + ".deb"
	c.region.mu.Lock()
	defer c.region.mu.Unlock()
	c.packages[path] = file
	c.userData = userData(c.t, c.name, "s3:/"+path, sum, c.copies, c.settings, c.token)
}

// launch boots a new instance for a slot, with the slot's volume.
func (c *cluster) launch(slot string) *instance {
	c.t.Helper()
	i := c.prepare(slot)
	i.boot()
	return i
}

// prepare creates a new instance for a slot and connects it, without booting it.
func (c *cluster) prepare(slot string) *instance {
	c.t.Helper()
	i := c.prepareAside(slot, c.volumeOf[slot])
	c.has[slot] = i
	c.balancer.register(i)
	return i
}

// prepareAside creates an instance with another volume. It does not replace the slot's instance.
func (c *cluster) prepareAside(slot string, v *volume) *instance {
	c.t.Helper()
	c.region.mu.Lock()
	i := newInstance(c.t, len(c.instances)+1, slot, v, c.userData, c.image)
	i.stack = c.name
	c.instances[i.id] = i
	c.region.mu.Unlock()
	c.plugIn(i)
	return i
}

// plugIn connects a stopped instance at a new address, and sets its state to running.
func (c *cluster) plugIn(i *instance) {
	c.t.Helper()
	c.region.mu.Lock()
	defer c.region.mu.Unlock()
	c.addrs++
	i.addr, i.state = fmt.Sprintf("10.77.1.%d", c.addrs), running
	i.check(i.plugIn())
}

// terminate shuts an instance down and then detaches its volume, as EC2 does.
func (c *cluster) terminate(i *instance) {
	c.t.Helper()
	c.setState(i, shuttingDown)
	i.shutDown()
	i.await(waitTimeout)
	c.setState(i, terminated)
}

// replace terminates the instance of a slot and boots a new one, as the slot's group does.
func (c *cluster) replace(slot string) *instance {
	c.t.Helper()
	c.terminate(c.has[slot])
	return c.launch(slot)
}

// awaitSignal waits until an instance has signalled a resource of the stack, and returns the time
// of the signal.
func (c *cluster) awaitSignal(resource string, i *instance) time.Time {
	c.t.Helper()
	var at time.Time
	itest.Eventually(c.t, waitTimeout, func() (err error) {
		at, err = c.signalOf(resource, i)
		return err
	})
	return at
}

// awaitBalanced waits until the balancers send requests to the instances of the slots.
func (c *cluster) awaitBalanced(slots ...string) {
	c.t.Helper()
	for _, slot := range slots {
		itest.Eventually(c.t, waitTimeout, func() error { return c.balancer.up(slot) })
	}
}

// figure prints a measured figure.
func (c *cluster) figure(format string, args ...any) {
	c.t.Helper()
	c.t.Logf("FIGURE "+format, args...)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
