package itest

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
)

// No reader takes the rest of a damaged file for the whole, also where trailers are lost.
func testReadsOfADamagedFile(t *testing.T, c *Cluster) {
	p, u := c.Peers[0], c.shell()
	// A file of 13 bytes, of which the root has five beside its link.
	data := base64.RawStdEncoding.EncodeToString([]byte("\x08\x02\x12\x05lost \x18\x0d\x20\x08"))
	file, err := p.putDAG("store-codec=dag-pb&pin=true", fmt.Sprintf(
		`{"Data": {"/": {"bytes": %q}}, "Links": [{"Hash": {"/": %q}, "Name": "", "Tsize": 8}]}`,
		data, p.mustPut(t, []byte("the rest"))))
	c.must(nil, err)
	c.Acked(file)
	// In kubo, each of these replaces such a root by its only leaf.
	c.must(p.RPC("files/cp", "/ipfs/"+file, "/original"))
	c.must(p.RPC("files/cp", "/original", "/damaged"))
	c.must(p.RPC("files/flush", "/damaged"))
	u.fails("cat "+file, "the rest", "is damaged")
	u.fails("get " + file)
	for _, address := range []string{p.API, c.Balance().API} {
		for path, method := range map[string]string{"/api/v0/cat?arg=" + file: http.MethodPost,
			"/api/v0/files/read?arg=/damaged": http.MethodPost,
			"/ui/pins/" + file + "/download":  http.MethodGet} {
			if got, err := p.Do(method, address+path); err == nil {
				t.Errorf("%s%s: got %q without an error", address, path, got)
			}
		}
	}
	c.must(p.RPC("files/rm", "/original"))
	c.must(p.RPC("files/rm", "/damaged"))
}
