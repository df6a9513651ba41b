package itest

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// The server and the homes all know that the homes cannot meet, and no command gives one the lead.
func TestNetworkStatusOfTwoHomes(t *testing.T) {
	skipUnlessLong(t)
	c := prepareOn(t, 1, uplink{}, uplink{router: homeRouter}, uplink{router: homeRouter})
	c.start()
	for _, p := range c.Peers {
		c.add(p, []byte(p.Name), "replication-min=2&replication-max=2")
	}
	for _, p := range c.Peers {
		Eventually(t, time.Minute, func() error {
			if s, err := p.consensus(); err != nil || s.Caution != "" {
				return fmt.Errorf("%s has the caution %q: %v", p.Name, s.Caution, err)
			}
			text, err := alertText(p)
			return errors.Join(err, contains(text, "peer2 and peer3 cannot reach each other"),
				contains(text, "The loss of peer1 stops writes"))
		})
	}
	_, err := c.Peers[0].post("/leader/"+c.Peers[1].ID, "")
	if err == nil || !strings.Contains(err.Error(), "would lose their leader") {
		t.Errorf("a home may take the lead: %v", err)
	}
}

// With a round trip of 300 ms and 3 % loss each way, status names the setting that helps.
func TestNetworkWithLossNamesTheHeartbeat(t *testing.T) {
	skipUnlessLong(t)
	lossy := uplink{line: lineQuality{roundTrip: 150 * time.Millisecond, loss: 0.015}}
	c := prepareOn(t, 3, lossy, lossy, lossy)
	c.start()
	began := time.Now()
	Eventually(t, 10*time.Minute, func() error {
		_, _ = c.Peers[0].RPC("pin/ls") // traffic; it fails during elections
		text, err := alertText(c.Peers[0])
		return errors.Join(err, contains(text, "raise cluster.heartbeat"))
	})
	t.Logf("the alert came after %s", time.Since(began))
	for _, p := range c.Peers {
		c.Stop(p)
		p.flags = append(p.flags, "--cluster-heartbeat=5s")
		c.RestartReady(p)
	}
	for began = time.Now(); time.Since(began) < 90*time.Second; {
		c.add(c.Peers[0], []byte(time.Now().String()), "")
	}
	var o api.Overview
	c.must(nil, c.Peers[0].get("/overview", &o))
	for _, p := range o.Peers {
		t.Logf("%s has stepped down %d times", p.Name, p.Consensus.StepDowns)
		if p.Consensus.StepDowns > 1 {
			t.Error("the elections go on")
		}
	}
}

// alertText returns a peer's alerts with their remedies.
func alertText(p *Peer) (text string, _ error) {
	var o api.Overview
	err := p.get("/overview", &o)
	for _, a := range o.Alerts {
		text += a.Text + " " + a.Repair + "\n"
	}
	return text, err
}

func skipUnlessLong(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("takes minutes: run make fault-shapes")
	}
}
