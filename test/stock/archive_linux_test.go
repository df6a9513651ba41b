package stock

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/providertest"
)

// This file has the origins of mirrors, and their content. An origin is only a client of the DHT.
// In so small a network everybody is connected to each server, and would not have to find it.

const (
	mib = 1 << 20
	gib = 1 << 30
)

// shrunk divides a size or a count by MIRROR_SHRINK, for a quick trial.
func shrunk(t testing.TB, full int) int { return full / testkit.EnvInt(t, "MIRROR_SHRINK", 1) }

// kuboOrigin starts a stock kubo that announces only the roots of its pins.
func (im *imitation) kuboOrigin() *machine {
	m := im.kubo(map[string]any{"Routing.Type": "dhtclient", "Provide.Strategy": "roots"})
	m.awaitNodes(len(im.servers))
	return m
}

// origin starts a lone peer.
func (im *imitation) origin() *machine {
	m := im.cluster(1, "--ipfs", "Routing.Type=autoclient")[0]
	m.awaitNodes(len(im.servers))
	return m
}

// postBody returns the response to a request, which must succeed.
func (m *machine) postBody(path, contentType string, body io.Reader) []byte {
	m.t.Helper()
	req, err := http.NewRequest(http.MethodPost, m.api+path, body)
	testkit.Must(m.t, err)
	req.Header.Set("Content-Type", contentType)
	answer, err := m.send(req)
	testkit.Must(m.t, err)
	return answer
}

// addLarge pins a folder with so many random bytes in equal files, and returns its CID.
func (m *machine) addLarge(size, files int) string {
	body, pipe := io.Pipe()
	form := multipart.NewWriter(pipe)
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() { // an error of the pipe also fails the request
		for i := range files {
			if part, err := form.CreateFormFile("file", url.QueryEscape(fmt.Sprint("a/", i))); err == nil {
				_, _ = io.CopyN(part, rand.Reader, int64(size/files))
			}
		}
		pipe.CloseWithError(form.Close())
	})
	return fields(m.postBody("/api/v0/add?cid-version=1", form.FormDataContentType(), body),
		"Hash")[files]
}

// addClaiming pins a folder of so many bytes, whose links claim a false size.
func (m *machine) addClaiming(size int, claimed uint64) string {
	const leafSize = 256 << 10
	content := providertest.NewContent(m.t)
	root := content.Claiming(claimed, leafSize, size/leafSize)
	all := []blocks.Block{root}
	for _, link := range root.Links() {
		leaf, err := content.Store.Get(m.t.Context(), link.Cid)
		testkit.Must(m.t, err)
		all = append(all, leaf)
	}
	m.store(all)
	m.post("/api/v0/pin/add?arg="+root.Cid().String(), nil, "")
	return root.Cid().String()
}

// store stores blocks without pins.
func (m *machine) store(all []blocks.Block) {
	for some := range slices.Chunk(all, 500) {
		m.post("/api/v0/dag/import?pin-roots=false",
			map[string]string{"car": string(testkit.CAR([]cid.Cid{some[0].Cid()}, some))}, "")
	}
}

// storeSmall stores random files of one block without pins, and returns their CIDs.
func (m *machine) storeSmall(count, size int) (cids []string) {
	all := make([]blocks.Block, count)
	for i := range all {
		all[i] = testkit.RawBlock(multihash.SHA2_256, testkit.RandomBytes(size))
		cids = append(cids, all[i].Cid().String())
	}
	m.store(all)
	return cids
}

// bulk applies the operation "pin" or "unpin" to some CIDs on a peer.
func (m *machine) bulk(op string, cids []string) {
	for some := range slices.Chunk(cids, 1000) {
		var lines bytes.Buffer
		for _, c := range some {
			testkit.Must(m.t, json.NewEncoder(&lines).Encode(map[string]string{"op": op, "cid": c}))
		}
		if failed := fields(m.postBody("/pins", "application/x-ndjson", &lines), "error"); failed != nil {
			m.t.Fatalf("%s failed for %d CIDs: %s", op, len(failed), failed[0])
		}
	}
}

// publishRoot publishes a pin of a kubo, and returns the path of its name.
func (m *machine) publishRoot(root string) string {
	m.awaitAnnounced(root)
	return "/ipns/" + m.post("/api/v0/name/publish?arg="+root, nil, "Name")[0]
}

// publishPins publishes the list of a peer's pins, and returns the path of its name.
func (m *machine) publishPins() string {
	m.awaitSettled()
	name := regexp.MustCompile(`k51\w+`).FindString(m.must("publish", "--pins", "archive"))
	list := m.resolve(name)
	m.servers[2].resolves(name, list)
	m.awaitAnnounced(list)
	return "/ipns/" + name
}

func (m *machine) resolve(name string) (cid string) {
	return strings.TrimPrefix(m.post("/api/v0/name/resolve?arg="+name, nil, "Path")[0], "/ipfs/")
}

func (m *machine) awaitAnnounced(cid string) {
	m.t.Helper()
	m.await(func() error {
		if len(m.providers(cid)) == 0 {
			return fmt.Errorf("%s is not announced", cid)
		}
		return nil
	})
}
