package itest

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// A volunteer starts without a secret, and applies only the settings that have changed.
func TestVolunteerSettings(t *testing.T) {
	t.Parallel()
	first, second := testkit.BlockCID("first"), testkit.BlockCID("second")
	// The node counts as public, but knows nobody.
	isolated := []string{"--cluster-secret=", "--public-network", "--ipfs=Bootstrap=[]",
		"--ipfs=Routing.Type=none", "--ipfs=Routing.DelegatedRouters=[]",
		"--ipfs=AutoConf.Enabled=false", "--ipfs=Discovery.MDNS.Enabled=false",
		"--ipfs=Swarm.DisableNatPortMap=true"}
	v := startAlone(t, "ann", append(isolated, "--mirror", first, "--mirror-part=2/5")...)
	restart := func(flags ...string) {
		v.cluster.Stop(v.Peer)
		v.flags = append(flags, isolated...)
		v.cluster.RestartReady(v.Peer)
	}
	// expect waits until the settings were applied that often. A limit of 0 MB matches any.
	expect := func(applied int, source, part string, limitMB uint64) {
		t.Helper()
		Eventually(t, time.Minute, func() error {
			logged := strings.Count(v.log(t), "mirroring as a volunteer")
			var m api.Mirror
			err := v.get("/mirrors/volunteer", &m)
			if err != nil || logged != applied || !strings.HasSuffix(m.Source, source) ||
				m.Part != part || limitMB > 0 && (m.Max+5e5)/1e6 != limitMB {
				return fmt.Errorf("applied %d times: %+v, %v", logged, m, err)
			}
			return nil
		})
	}
	expect(1, first, "2/5", 0)
	checkQuietVolunteer(t, v)
	v.cluster.Reconfigure(v.Peer, "storage", "max", "100MB")
	expect(2, first, "2/5", 80)

	v.cluster.must(v.post(v.REST+"/mirrors/volunteer", `{"max": "30MB", "part": "3/5"}`))
	restart("--mirror", second, "--mirror-part=2/5")
	expect(3, second, "3/5", 30)
	restart("--mirror", second, "--storage-max=200MB")
	expect(4, second, "", 160)

	v.cluster.must(v.Do(http.MethodDelete, v.REST+"/mirrors/volunteer"))
	v.cluster.Reconfigure(v.Peer, "log", "level", "info")
	expect(5, second, "", 160)
	restart()
	expect(5, second, "", 160)
	if n := strings.Count(v.log(t), "address becomes public"); n != 1 {
		t.Errorf("the log warns %d times of the public address", n)
	}
}

// checkQuietVolunteer checks that a peer fetches nothing for visitors, and gives no advice.
func checkQuietVolunteer(t *testing.T, v lonePeer) {
	status, err := v.Try(http.MethodGet, v.Gateway+"/ipfs/"+testkit.BlockCID("other"), "")
	if status != http.StatusNotFound {
		t.Errorf("other content has the status %d, %v", status, err)
	}
	if got, err := v.RPC("config", "Provide.Strategy"); !strings.Contains(got, `"roots"`) {
		t.Errorf("the node announces %s, %v", got, err)
	}
	printed, err := exec.Command(Underlay(t), "status", "--api", v.API).CombinedOutput()
	testkit.Must(t, err)
	console, err := v.Do(http.MethodGet, v.API+"/ui/")
	testkit.Must(t, err)
	for _, text := range []string{string(printed), string(console), v.log(t)} {
		for _, advice := range []string{"backup", "may be lost", "only peer", "peers that join"} {
			if strings.Contains(text, advice) {
				t.Errorf("%q is in\n%s", advice, text)
			}
		}
	}
}

// A volunteer warns of a kubo on its port. With a full store, it does not advise removing pins.
func TestFullVolunteerBesideKubo(t *testing.T) {
	t.Parallel()
	swarm := fmt.Sprintf(`["/ip4/127.0.0.1/tcp/%d"]`, testkit.FreePort(t))
	startPlainKubo(t, []string{"Addresses.Swarm", swarm})
	origin := startAlone(t, "origin")
	cid := origin.mustAdd(t, testkit.Noise(1, 6<<20), "")
	v := startAlone(t, "ann", "--ipfs=Addresses.Swarm="+swarm, "--mirror", cid, "--storage-max=4MiB",
		"--fetch-gateways", origin.Gateway)
	const warning = "another program listens on the swarm port"
	if !strings.Contains(v.log(t), warning) || strings.Contains(origin.log(t), warning) {
		t.Errorf("only the volunteer should warn that %s", warning)
	}

	u := newUser(t)
	u.env = append(u.env, "UNDERLAY_API="+v.API)
	testkit.Await(t, "the mirror", func() bool { return u.must("mirrors", "ls", "-q") != "" })
	u.expect(1, "room", "mirror", cid, "--max=1GB")
	console, err := v.Do(http.MethodGet, v.API+"/ui/")
	testkit.Must(t, err)
	for _, text := range []string{u.run("", "status").stdout, string(console)} {
		if !strings.Contains(text, "--max") || strings.Contains(strings.ToLower(text), "remove pins") {
			t.Errorf("wrong advice in\n%s", text)
		}
	}
}

// lonePeer is a cluster of one.
type lonePeer struct {
	*Peer
	cluster *Cluster
	token   string // empty: it needs none
}

func startAlone(t *testing.T, name string, flags ...string) lonePeer {
	c := NewManualCluster(t, Underlay(t))
	return lonePeer{Peer: c.Join(name, flags...), cluster: c.Cluster}
}
