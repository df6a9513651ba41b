package mirrors_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/providertest"
)

// A DNSLink leads to a root that is larger than any peer, whose blocks come from a gateway. The
// leader dies halfway.
func TestRootLargerThanAnyPeer(t *testing.T) {
	const blockSize, blocks = 256 << 10, 100
	content := providertest.NewContent(t)
	root := content.Claiming(blockSize, blockSize, blocks)
	var requests atomic.Int32
	resumed := make(chan struct{})
	resume := sync.OnceFunc(func() { close(resumed) })
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) > blocks/2 {
			<-resumed
		}
		c, _ := cid.Decode(path.Base(r.URL.Path)) // an undefined CID is not found
		if block, err := content.Store.Get(r.Context(), c); err == nil {
			w.Header().Set("Content-Type", "application/vnd.ipld.raw")
			_, _ = w.Write(block.RawData())
		}
	}))
	defer gateway.Close()
	defer resume()
	t.Setenv("IPFS_NS_MAP", "archive.example:/ipfs/"+root.Cid().String())
	c := itest.Start(t, "--peers", "5", "--config", testkit.TempFile(t, "settings.yaml",
		"cluster: {replication_min: 2, replication_max: 2}\nstorage: {max: 20MiB}\n"+
			"fetch: {gateways: ['"+gateway.URL+"']}\n"))
	leader := c.Leader()
	survivor := c.Others(leader)[0]
	rest, err := client.New(client.Options{URL: survivor.API})
	testkit.Must(t, err)
	defer rest.Close()
	m, err := rest.StartMirror(t.Context(), api.MirrorRequest{Source: "archive.example"})
	testkit.Must(t, err)
	testkit.Await(t, "half of the blocks are sent", func() bool { return requests.Load() > blocks/2 })
	c.Kill(leader)
	resume()
	itest.Eventually(t, 2*time.Minute, func() error {
		got, err := rest.Mirror(t.Context(), m.Name)
		if err == nil && (got.State != api.MirrorComplete || got.Held.Pieces != blocks+1) {
			return fmt.Errorf("the mirror is %+v", got)
		}
		return err
	})
	gateway.Close()
	_, err = rest.CollectGarbage(t.Context(), false)
	testkit.Must(t, err)
	for _, link := range root.Links() {
		want, err := content.Store.Get(t.Context(), link.Cid)
		testkit.Must(t, err)
		got, err := survivor.Fetch("/ipfs/" + root.Cid().String() + "/" + link.Name)
		if err != nil || !bytes.Equal(got, want.RawData()) {
			t.Fatalf("%s has %d bytes: %v", link.Name, len(got), err)
		}
	}
	c.RestartReady(leader)
}
