package itest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// In a network with its own DHT, another node finds new content without waiting for a daily round.
func TestAnnouncementsInAPrivateNetwork(t *testing.T) {
	t.Parallel()
	start := func(strategy string) *Peer {
		return Start(t, "--peers", "1", "--config", settingsFile(t, fmt.Sprintf(`
api: {dial_networks: [127.0.0.1]}
ipfs: {Provide: {Enabled: true, Strategy: %s}, Routing: {Type: dhtserver}}`, strategy))).Peers[0]
	}
	must := func(answer string, err error) string { t.Helper(); testkit.Must(t, err); return answer }
	// Each is the other's outside node.
	chosen, all := start("pinned+mfs"), start("all")
	var node struct{ Addresses []string }
	all.postFor(t, all.API+"/api/v0/id", "", &node)
	must(chosen.RPC("swarm/connect", node.Addresses[0]))
	for p, other := range map[*Peer]*Peer{chosen: all, all: chosen} {
		id := p.mustField(t, "ID", "id")
		provider := regexp.MustCompile(`"Responses":\[.*"` + id + `".*"Type":4`)
		found := func(path string) {
			c := p.mustField(t, "Hash", "files/stat", path)
			Eventually(t, time.Minute, func() error {
				answer, err := other.RPC("routing/findprovs", c)
				if err == nil && !provider.MatchString(answer) {
					err = fmt.Errorf("no provider of %s on %s: %s", path, id, answer)
				}
				return err
			})
		}
		Eventually(t, time.Minute, func() error { // until then kubo's provider drops new blocks
			answer, err := p.RPC("provide/stat", "lan=true")
			if err == nil && !strings.Contains(answer, `"status":"online"`) {
				err = fmt.Errorf("the provider is not online: %s", answer)
			}
			return err
		})
		testkit.Must(t, p.WriteFile("/folder/file", []byte("a file of "+id)))
		pinned := must(p.AddTree(map[string][]byte{"file": []byte("pinned on " + id)}))
		for _, path := range []string{"/", "/folder", "/folder/file", "/ipfs/" + pinned + "/file"} {
			found(path)
		}
	}
}
