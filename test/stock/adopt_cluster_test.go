package stock

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// A stock cluster moves member by member while a client reads. Two hosts hand over their disks. The
// blocks of the third come over the network.
func TestAdoptCluster(t *testing.T) {
	old := New(t, 3)
	for _, h := range old.Hosts {
		h.InitKubo()
		h.StartKubo()
	}
	old.InitPeers()
	for _, h := range old.Hosts {
		h.StartCluster()
	}
	c := itest.Start(t)
	var pins []clusterapi.Pin
	var cids []string
	for i, h := range old.Hosts {
		pins = append(pins, pinOnly(t, c.Peers[0], h, fmt.Sprint("held", i)))
		cids = append(cids, pins[i].Cid.String())
	}
	op := operator{t: t, on: c.Peers[0]}
	op.fails("kubo is running", "adopt", old.Hosts[0].Repo())
	for i, h := range old.Hosts[:2] {
		operator{t: t, on: c.Peers[i]}.move("only blocks", "adopt", "--blocks-only", h.Repo())
	}
	op.move("3 pins", "adopt", old.Hosts[1].REST())
	stop := keepReading(t, c.Peers, append(cids, cids[0])) // four, so that each peer reads each
	for i, h := range old.Hosts {
		h.Stop()
		if op := (operator{t: t, on: c.Peers[i]}); i < 2 {
			op.move("only blocks", "adopt", "--release", h.Repo())
		} else {
			op.fails("never adopted", "adopt", "--release", h.Repo())
		}
		testkit.Must(t, os.RemoveAll(h.Repo()))
	}
	stop()
	for i, want := range pins {
		got, err := op.on.Allocation(cids[i])
		testkit.Must(t, err)
		if got.Name != want.Name || !maps.Equal(got.Metadata, want.Metadata) ||
			got.ExpireAt.Unix() != want.ExpireAt.Unix() || got.Timestamp.Unix() != want.Timestamp.Unix() ||
			got.ReplicationFactorMax != 1 || i < 2 && got.Allocations[0].String() != c.Peers[i].ID {
			t.Errorf("got the pin %+v, want %+v on %s", got, want, c.Peers[i].ID)
		}
		expectWhole(t, c.Peers[slices.IndexFunc(c.Peers, func(p *itest.Peer) bool {
			return p.ID == got.Allocations[0].String()
		})], cids[i:i+1])
	}
	export := old.Hosts[0].Dir + "/export.json"
	old.Hosts[0].Service("state", "export", "-f", export)
	op.move("3 pins, 3 of them there already", "adopt", export)

	nowhere, last := textBlock("nowhere").Cid().String(), c.Peers[2]
	operator{t: t, on: last}.must("adopt", "--no-wait",
		writeFile(t, t.TempDir(), "list", []byte(nowhere)))
	c.Kill(last)
	itest.Eventually(t, 2*time.Minute, func() error {
		if out, _, err := op.run("moves"); !strings.Contains(out, last.Name+" is down") {
			return fmt.Errorf("got the moves %s, %v", out, err)
		}
		return nil
	})
	c.RestartReady(last)
}

// pinOnly pins content that one host holds. It uses the HTTP client of a peer.
func pinOnly(t *testing.T, with *itest.Peer, h *Host, name string) (pin clusterapi.Pin) {
	c := strings.TrimSpace(itest.IPFS(t, "--api", itest.Multiaddr(h.RPC()), "add", "-Q",
		"--chunker=size-4", writeFile(t, h.Dir, name, []byte("content "+name))))
	itest.Eventually(t, 2*time.Minute, func() error {
		answer, err := with.Do(http.MethodPost, h.REST()+"/pins/"+c+"?replication=1&expire-in=9h"+
			"&meta-k=v&name="+name+"&user-allocations="+h.ID)
		if err != nil {
			return err
		}
		testkit.Must(t, json.Unmarshal(answer, &pin))
		if pin.Allocations[0].String() != h.ID { // its metrics have not arrived yet
			_, err = with.Do(http.MethodDelete, h.REST()+"/pins/"+c)
			return fmt.Errorf("another host holds the pin; its removal: %v", err)
		}
		return nil
	})
	return pin
}
