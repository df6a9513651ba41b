package itest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/testkit"
)

// whileWaiting calls beside while a command waits for an absent block, and then cancels it.
func (c *Cluster) whileWaiting(t *testing.T, p *Peer, command, absent string, beside func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, p.API+"/api/v0/"+command, nil)
	testkit.Must(t, err)
	running.Go(func() {
		if response, err := p.http.Do(r); err == nil {
			t.Errorf("%s has ended with %s", command, response.Status)
			_ = response.Body.Close()
		}
	})
	Eventually(t, 20*time.Second, func() error {
		for _, p := range c.Peers {
			if wanted, _ := p.NodeRPC("bitswap/wantlist"); strings.Contains(wanted, absent) {
				return nil
			}
		}
		return fmt.Errorf("%s has not asked for %s", command, absent)
	})
	beside()
}

func testCopyOfAbsentContentDelaysNoChange(t *testing.T, c *Cluster) {
	p := c.Peers[1].impatient(15 * time.Second)
	for i, spelling := range []string{"?arg=/ipfs/CID", "?arg=ipfs://CID", "?arg=IPFS:CID/",
		"?arg=/ipld/CID", "?arg=/x/../ipfs/CID/file", "/ipfs:CID?", "?arg=/ipns/NAME",
		"?arg=ipns://NAME/file"} {
		absent := merkledag.NewRawNode([]byte("absent " + spelling)).Cid().String()
		var published struct{ Name string }
		if strings.Contains(spelling, "NAME") {
			key := fmt.Sprint("absent-", i)
			p.keyCommand(t, "key/gen", key)
			answer, err := p.RPC("name/publish", absent, "key="+key, "resolve=false", "allow-offline=true")
			testkit.Must(t, err)
			testkit.Must(t, json.Unmarshal([]byte(answer), &published))
		}
		source := strings.NewReplacer("CID", absent, "NAME", published.Name).Replace(spelling)
		c.whileWaiting(t, c.Peers[0], "files/cp"+source+"&arg=/absent", absent, func() {
			if _, err := p.RPC("files/mkdir", fmt.Sprint("/beside-copies/", i), "parents=true"); err != nil {
				t.Errorf("beside a copy from %s: %v", spelling, err)
			}
		})
	}
	_, err := p.RPC("files/rm", "/beside-copies", "recursive=true")
	testkit.Must(t, err)
}

func testReadOfAbsentContentDelaysNobody(t *testing.T, c *Cluster) {
	p := c.Peers[0].impatient(15 * time.Second)
	for i, read := range []string{"files/stat?arg=DIR/absent", "files/read?arg=DIR/absent",
		"files/ls?arg=DIR&long=true", "files/ls?arg=DIR/absent", "files/cp?arg=DIR/absent&arg=/to"} {
		absent, present := merkledag.NewRawNode([]byte(read)), merkledag.NewRawNode([]byte("present"))
		folder, dir := unixfs.EmptyDirNode(), fmt.Sprint("/partial-", i)
		for name, child := range map[string]ipld.Node{"absent": absent, "present": present} {
			testkit.Must(t, folder.AddNodeLink(name, child))
		}
		p.mustPut(t, present.RawData())
		_, err := p.Upload("block/put?format=v0", folder.RawData())
		testkit.Must(t, err)
		_, err = p.RPC("files/cp", "/ipfs/"+folder.Cid().String(), dir)
		testkit.Must(t, err)
		read = strings.ReplaceAll(read, "DIR", url.QueryEscape(dir))
		c.whileWaiting(t, c.Peers[0], read, absent.Cid().String(), func() {
			if got, err := p.ReadFile(dir + "/present"); got != "present" {
				t.Errorf("beside %s: %q, %v", read, got, err)
			}
			if _, err := p.RPC("files/ls", dir); err != nil {
				t.Errorf("a list beside %s: %v", read, err)
			}
			if _, err := p.RPC("files/flush", dir); err != nil {
				t.Errorf("a change beside %s: %v", read, err)
			}
			_, err := p.Do(http.MethodPost, p.API+"/api/v0/"+read+"&timeout=50ms")
			if err == nil || !strings.Contains(err.Error(), `context deadline exceeded"`) {
				t.Errorf("%s with a timeout: %v", read, err)
			}
		})
		_, err = p.RPC("files/rm", dir, "force=true")
		testkit.Must(t, err)
	}
}
