package itest

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// A member that is never asked cannot delay the response, whatever its state.
func TestOnePinConcernsOnlyItsHolders(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "cluster: {replication_min: 1, replication_max: 1}\n"+
		"log: {levels: {underlay/requests: debug}}\n"))
	caller, holder, other := c.Peers[0], c.Peers[1], c.Peers[2]
	cid := InlineCID("one pin")
	pin := caller.REST + "/pins/" + cid
	c.must(caller.Do(http.MethodPost, pin+"?user-allocations="+holder.ID))
	Eventually(t, time.Minute, func() error { return caller.PinnedOn(cid, 1) })
	requests := func(p *Peer) int {
		log := testkit.ReadFile(t, p.logFile())
		return strings.Count(string(log), `status of pins" logger=underlay/requests pins=1`) +
			strings.Count(string(log), "/node/cluster/recover")
	}
	for name, ask := range map[string]func(){
		"status":         func() { c.must(caller.Do(http.MethodGet, pin)) },
		"status of some": func() { c.must(caller.Do(http.MethodGet, caller.REST+"/pins?cids="+cid)) },
		"recover":        func() { c.must(caller.Do(http.MethodPost, pin+"/recover")) },
		"console":        func() { c.must(caller.Do(http.MethodGet, caller.API+"/ui/pins/"+cid)) },
	} {
		ofHolder := requests(holder)
		ask()
		if requests(holder) == ofHolder {
			t.Errorf("%s does not ask the holder", name)
		}
	}
	request, err := caller.RequestPin(cid, "requested")
	c.must(nil, err)
	Eventually(t, time.Minute, func() error {
		found, err := caller.PinRequest(request.RequestID)
		if err == nil && found.Status != "pinned" {
			return errors.New("the request is " + found.Status)
		}
		return err
	})
	if n := requests(other); n > 0 {
		t.Errorf("a member that does not hold the pin was asked %d times", n)
	}
	info, err := caller.Status(cid)
	if got := info.PeerMap[other.ID]; err != nil || got.Status != clusterapi.TrackerStatusRemote ||
		got.PeerName != other.Name || got.IPFS == "" || len(got.IPFSAddresses) == 0 {
		t.Errorf("the other member appears as %+v, %v", got, err)
	}
}
