package itest

import (
	"bytes"
	"fmt"
	"strings"
)

// checkMemberCalls makes each of the three peers ask the others, whatever their releases.
func (c *Cluster) checkMemberCalls(pinned string) {
	for _, p := range c.Peers[:3] {
		list, err := p.Do("GET", "/peers")
		c.must(nil, err)
		if bytes.Count(list, []byte(`"rpc_protocol_version":"/`)) != 3 {
			c.t.Errorf("peers through %s: %s", p.Name, list)
		}
		var collected struct {
			Peers map[string]struct{ Error string } `json:"peer_map"`
		}
		p.postFor(c.t, "/ipfs/gc", "", &collected)
		if got := fmt.Sprint(collected); strings.Count(got, ":{}") != 3 {
			c.t.Errorf("errors of a collection through %s: %s", p.Name, got)
		}
		c.must(p.post("/pins/recover", ""))
		c.must(p.post("/pins/"+pinned+"/recover", ""))

		content := []byte("only on " + p.Name)
		block := p.mustPut(c.t, content)
		other := c.Peers[0]
		if other == p {
			other = c.Peers[1]
		}
		if got, err := other.RPC("block/get", block, "offline=true"); got != string(content) {
			c.t.Errorf("a block of %s through %s: %q, %v", p.Name, other.Name, got, err)
		}
		if got, err := other.RPC("refs/local"); !strings.Contains(got, block) {
			c.t.Errorf("%s does not list a block of %s: %v", other.Name, p.Name, err)
		}
		c.must(other.RPC("repo/stat"))
	}
}
