package itest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// stepAsideLimit is the time in which a sick peer must fail its health checks. Our balancers need
// another 20 seconds to notice that.
const stepAsideLimit = 10 * time.Second

// sickCluster has three peers, of which the victims are prepared for a sickness.
type sickCluster struct {
	*Cluster
	sickness
	t                *testing.T
	victims, healthy []*Peer
	strikes          []strike
	patience         time.Duration // of a client, for one request
	old              string        // a CID from before the fault, which the first victim holds
}

// One peer gets sick. The others serve as if it were dead, and it returns by itself.
func TestSickPeer(t *testing.T) {
	t.Parallel()
	inCI := []string{"packs are gone, leader, 2 copies", "standard error blocks, leader, all copies"}
	for _, s := range sicknesses() {
		for _, role := range []string{"leader", "follower"} {
			for _, copies := range []string{"all", "2"} {
				name := fmt.Sprintf("%s, %s, %s copies", s.name, role, copies)
				if testkit.FaultMode() || slices.Contains(inCI, name) {
					t.Run(name, func(t *testing.T) { testSickPeer(t, s, role == "leader", copies) })
				}
			}
		}
	}
}

func testSickPeer(t *testing.T, s sickness, leads bool, copies string) {
	c := startSick(t, s, 1, copies)
	victim := c.victims[0]
	c.giveLead(map[bool]*Peer{true: victim, false: c.healthy[0]}[leads])
	cure, began := c.strike(), time.Now()
	defer cure()
	switch s.alert {
	case api.AlertSick:
		Eventually(t, TimeLimit(stepAsideLimit), func() error { return victim.hasReadiness(503) })
		t.Logf("not ready after %s", time.Since(began).Round(100*time.Millisecond))
		c.expectSteppedAside(victim, 30*time.Second-time.Since(began))
	case api.AlertSlow:
		c.awaitAlert(c.healthy[0], victim, time.Minute)
		t.Logf("another peer leads after %s", time.Since(began).Round(100*time.Millisecond))
		if copies != "all" { // slowness only moves the lead, so a write may need the victim's syncs
			c.patience = 20 * time.Second
		}
		fallthrough
	default:
		c.must(nil, victim.hasReadiness(http.StatusOK))
	}
	for range 3 {
		c.expectService(c.healthy...)
	}
	cure()
	c.expectRecovery()
}

// The removal of a sick peer first saves the copies that only it has.
func TestSickPeerRemoval(t *testing.T) {
	c := startSick(t, sickness{alert: api.AlertSick, volume: api.VolumePacks,
		prepare: hungVolume("ipfs/packs")}, 1, "2")
	victim, other := c.victims[0], c.healthy[0]
	only := c.addOn(testkit.RandomBytes(1<<20), victim)
	thaw := c.strikes[0]()
	defer c.Kill(victim)
	defer thaw()
	if _, err := victim.impatient(time.Second).Add([]byte("meets the fault"), ""); err == nil {
		t.Fatal("the disk does not hang")
	}
	c.awaitAlert(other, victim, time.Minute)
	c.shell().must("--api", other.API, "peers", "rm", victim.Name)
	c.must(nil, errors.Join(other.PinnedOn(only, 1), other.PinnedOn(c.old, 2)))
}

// If all peers are sick, none steps aside, and their content stays readable.
func TestSickCluster(t *testing.T) {
	needDisks(t)
	t.Parallel()
	for _, s := range sicknesses() {
		t.Run(s.name, func(t *testing.T) {
			c := startSick(t, s, 3, "all")
			leader := c.Leader()
			cure := c.strike()
			defer cure()
			if s.alert != api.AlertSick {
				c.expectNoAlarm(time.Minute, leader)
			}
			for _, p := range c.Peers {
				if s.alert == api.AlertSick {
					Eventually(t, time.Minute, func() error { return p.hasMetric(`volume_sick.* 1\n`) })
				}
			}
			for _, p := range c.Peers {
				Eventually(t, stepAsideLimit, func() error { _, err := p.Fetch("/readyz"); return err })
				c.must(p.Fetch("/ipfs/" + c.old))
			}
			cure()
			c.expectRecovery()
		})
	}
}

// Short freezes, a suspended machine and a busy disk raise no alarm.
func TestSickPeerFalseAlarms(t *testing.T) {
	needDisks(t)
	var d *disk
	c := startSick(t, sickness{prepare: func(t *testing.T, p *Peer) strike {
		d = mountVolume(t, p, "")
		return func() func() { return func() {} }
	}}, 1, "all")
	victim := c.victims[0]
	c.giveLead(victim)
	defer c.strike()()
	for range 3 {
		thaw := d.freeze()
		syncs.Sleep(t.Context(), 4500*time.Millisecond) // the length of the fault
		thaw()
		c.expectNoAlarm(2*time.Second, victim)
	}
	for range 10 {
		d.command("dd", "if=/dev/zero", "of="+d.dir+"/busy", "bs=1M", "count=1000", "conv=fsync")
	}
	thaw := d.freeze() // so that writes are running when the process stops
	syncs.Sleep(t.Context(), time.Second)
	c.signal(victim, syscall.SIGSTOP)
	thaw()
	syncs.Sleep(t.Context(), 25*time.Second)
	c.Resume(victim)
	c.expectRecovery()
	if log := victim.log(t); strings.Contains(log, "a volume does not work") {
		t.Errorf("a false alarm:\n%s", log)
	}
}

func startSick(t *testing.T, s sickness, victims int, copies string) *sickCluster {
	t.Parallel()
	c := &sickCluster{Cluster: newCluster(t), sickness: s, t: t, patience: 4 * time.Second}
	peers := c.prepareThree()
	c.victims, c.healthy = peers[:victims], peers[victims:]
	for _, p := range c.victims {
		c.strikes = append(c.strikes, s.prepare(t, p))
	}
	t.Cleanup(c.close)
	c.RestartReady(peers...)
	c.learnIDs()
	c.shell().must("copies", copies)
	c.old = c.addOn([]byte("from before"), peers[:max(2, victims)]...)
	Eventually(t, time.Minute, func() error { return peers[0].PinnedOn(c.old, max(2, victims)) })
	for _, p := range c.victims {
		c.must(p.Fetch("/ipfs/" + c.old))
	}
	return c
}

// strike makes the victims sick, and lets impatient clients write through all peers until the cure.
// The result may be called twice.
func (c *sickCluster) strike() (cure func()) {
	var cures []func()
	for _, begin := range c.strikes {
		cures = append(cures, begin())
	}
	ctx, stop := context.WithCancel(c.t.Context())
	var writing sync.WaitGroup
	for _, p := range c.Peers {
		p := p.impatient(time.Second)
		writing.Go(func() {
			for n := 0; syncs.Sleep(ctx, 200*time.Millisecond); n++ {
				// These requests meet the fault, and may fail. A denial is written to the state at once.
				_, _ = p.Add(testkit.RandomBytes(100), "")
				if n%10 == 0 {
					_, _ = p.post("/deny", `{"rule": "/ipfs/`+missingCIDOf(fmt.Sprint(p.Name, n))+`"}`)
				}
			}
		})
	}
	return sync.OnceFunc(func() {
		stop()
		writing.Wait()
		for _, end := range cures {
			end()
		}
	})
}

// hasReadiness returns nil if the gateway and the private APIs have this status, and are alive.
func (p *Peer) hasReadiness(want int) error {
	p = p.impatient(TimeLimit(time.Second))
	for _, server := range []string{p.Gateway, p.API} {
		for path, want := range map[string]int{"/readyz": want, "/healthz": http.StatusOK} {
			if status, body, err := p.tryBody(http.MethodGet, server+path, ""); status != want {
				return fmt.Errorf("%s of %s: %d %s, %v", server+path, p.Name, status, body, err)
			}
		}
	}
	return nil
}

// awaitAlert waits until an alert names the victim and its volume, and another peer leads.
func (c *sickCluster) awaitAlert(asked, victim *Peer, limit time.Duration) (o api.Overview) {
	c.t.Helper()
	Eventually(c.t, TimeLimit(limit), func() error {
		o = api.Overview{}
		err := asked.get("/overview", &o)
		named := slices.ContainsFunc(o.Alerts, func(a api.Alert) bool {
			return a.Kind == c.alert && strings.Contains(a.Text, victim.Name) &&
				strings.Contains(a.Text, c.volume+" volume")
		})
		if !named || o.Leader == "" || o.Leader == victim.ID || o.MayLose == nil {
			return fmt.Errorf("%s reports the leader %q, and %+v, %v", asked.Name, o.Leader, o.Alerts, err)
		}
		return nil
	})
	return o
}

// expectSteppedAside checks that every report counts the victim as down.
func (c *sickCluster) expectSteppedAside(victim *Peer, limit time.Duration) {
	for _, p := range c.Peers {
		if o := c.awaitAlert(p, victim, limit); *o.MayLose != (api.Margin{}) {
			c.t.Errorf("%s says that the cluster may lose %+v", p.Name, o.MayLose)
		}
	}
	c.must(nil, victim.hasMetric(`underlay_volume_sick{volume="`+c.volume+`"} 1`))
	c.must(nil, c.healthy[0].PinnedOn(c.old, 1))
	var state struct{ Caution string }
	if err := c.healthy[0].get("/health/consensus", &state); state.Caution == "" {
		c.t.Errorf("there is no caution: %v", err)
	}
}

// expectService checks that requests of each kind succeed without a long wait.
func (c *sickCluster) expectService(peers ...*Peer) {
	c.t.Helper()
	for i, p := range peers {
		limit := TimeLimit(c.patience)
		p, next := p.impatient(limit), peers[(i+1)%len(peers)].impatient(limit)
		content := testkit.RandomBytes(300 << 10)
		cid := c.add(p, content, "")
		c.must(nil, p.WriteFile("/file", content[:100]))
		c.changeName(p, "site", api.NameRequest{Cid: cid})
		for _, path := range []string{"/ipfs/" + cid, "/ipns/site"} {
			if got, err := next.Fetch(path); !bytes.Equal(got, content) {
				c.t.Errorf("%s through %s: %d bytes, %v", path, next.Name, len(got), err)
			}
		}
		c.must(p.Fetch("/ipfs/" + c.old))
		c.must(p.Status(cid))
		c.must(p.RPC("repo/stat"))
		c.must(p.Do(http.MethodGet, "/peers"))
	}
}

// checkNoAlarm returns an error if an alert is about a peer or its disk.
func (c *sickCluster) checkNoAlarm() (o api.Overview, err error) {
	err = c.Peers[1].get("/overview", &o)
	for _, a := range o.Alerts {
		if a.Kind == api.AlertSick || a.Kind == api.AlertSlow {
			err = errors.Join(err, errors.New(a.Text))
		}
	}
	return o, err
}

// expectNoAlarm watches for a time that no alarm is raised, and that the lead stays.
func (c *sickCluster) expectNoAlarm(length time.Duration, leader *Peer) {
	for began := time.Now(); time.Since(began) < length && syncs.Sleep(c.t.Context(), time.Second); {
		if o, err := c.checkNoAlarm(); err != nil || o.Leader != leader.ID {
			c.t.Fatalf("the leader is %q instead of %s: %v", o.Leader, leader.ID, err)
		}
	}
}

// expectRecovery waits until all peers serve again, with all their copies.
func (c *sickCluster) expectRecovery() {
	for _, p := range c.Peers {
		Eventually(c.t, time.Minute, func() error { return p.hasReadiness(http.StatusOK) })
	}
	Eventually(c.t, 2*time.Minute, func() error {
		o, err := c.checkNoAlarm()
		if err != nil || o.MayLose == nil || o.MayLose.Peers != 1 || o.Counts.Held != o.Counts.Total {
			return fmt.Errorf("the cluster may lose %+v, and has the pins %+v: %v", o.MayLose, o.Counts, err)
		}
		return nil
	})
	c.expectService(c.Peers...)
}
