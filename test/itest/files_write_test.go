package itest

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/filetest"
)

// Random writes to every shape of file are compared with a byte slice. The peers take turns.
func testRandomWritesToFiles(t *testing.T, c *Cluster) {
	rng := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	turn := 0
	next := func() *Peer {
		turn++
		return c.Peers[turn%len(c.Peers)]
	}
	for i, shape := range filetest.Shapes() {
		path, content := fmt.Sprint("/written-", i), shape.Content()
		c.must(next().Upload("add?pin=false&to-files="+path+"&"+shape.Query, content))
		for range testkit.Scaled(3, 100) {
			if rng.IntN(6) == 0 {
				// Like kubo, a peer refuses to make an inline CID too long.
				if _, err := next().RPC("files/touch", path); err != nil && !refusedFile(err, "too large") {
					t.Fatalf("%s: %v", shape.Name, err)
				}
			}
			w := filetest.RandomWrite(rng, len(content))
			_, err := next().Upload(w.Query(path), w.Data)
			content = w.Apply(content)
			if err == nil {
				err = next().servesFile(path, content, rng)
			}
			if err != nil {
				t.Fatalf("%s: %s with %d bytes: %v", shape.Name, w.Query(path), len(w.Data), err)
			}
		}
		c.must(next().RPC("files/rm", path))
	}
}

// servesFile checks a file through files/read, cat and the gateway, whole and in a random range.
func (p *Peer) servesFile(path string, content []byte, rng *rand.Rand) error {
	root, err := p.RPC("files/stat", path, "hash=true", "encoding=text")
	if err != nil {
		return err
	}
	root = strings.TrimSpace(root)
	from := rng.IntN(max(len(content), 1))
	for _, part := range [][2]int{{0, len(content)}, {from, from + rng.IntN(len(content)-from+1)}} {
		want := content[part[0]:part[1]]
		offset, length := fmt.Sprint("offset=", part[0]), fmt.Sprint(len(want))
		for name, read := range map[string]func() (string, error){
			"files/read": func() (string, error) { return p.RPC("files/read", path, offset, "n="+length) },
			"cat":        func() (string, error) { return p.RPC("cat", root, offset, "length="+length) },
			"gateway":    func() (string, error) { return p.fetchPart(root, part, len(content)) },
		} {
			if got, err := read(); err != nil || !bytes.Equal([]byte(got), want) {
				return fmt.Errorf("%s gives %d other bytes for the part %d of %s: %v", name, len(got), part,
					root, err)
			}
		}
	}
	return nil
}

// fetchPart reads a part of a file from the gateway, with a range unless that is the whole file.
func (p *Peer) fetchPart(root string, part [2]int, size int) (string, error) {
	req, err := http.NewRequest(http.MethodGet, p.Gateway+"/ipfs/"+root, nil)
	if err != nil {
		return "", err
	}
	switch part[1] - part[0] {
	case size:
	case 0:
		return "", nil // HTTP has no empty range
	default:
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", part[0], part[1]-1))
	}
	client := p.newClient()
	defer client.CloseIdleConnections()
	res, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return string(body), err
}
