package gateway

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/config"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/test/testkit"
)

// counts are the values of all series, by name, labels, buckets and help text. A histogram's value
// is its number of observations.
type counts map[string]float64

func countsOf(t *testing.T, from prometheus.Gatherer) counts {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := counts{}
	for _, f := range families {
		for _, m := range f.Metric {
			key := f.GetName()
			for _, l := range m.Label {
				key += " " + l.GetName() + "=" + l.GetValue()
			}
			for _, b := range m.GetHistogram().GetBucket() {
				key += fmt.Sprint(" ", b.GetUpperBound())
			}
			all[key+" "+f.GetHelp()+"\n"] = m.GetCounter().GetValue() + m.GetGauge().GetValue() +
				float64(m.GetHistogram().GetSampleCount())
		}
	}
	return all
}

// without returns the series whose keys do not contain a text.
func (c counts) without(text string) counts {
	c = maps.Clone(c)
	maps.DeleteFunc(c, func(key string, _ float64) bool { return strings.Contains(key, text) })
	return c
}

// expectCounts waits until got returns want, because a response is counted after it was sent.
func expectCounts(t *testing.T, want counts, got func() counts) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("counted\n%v\nwant\n%v", got(), want)
		}
	}()
	testkit.Await(t, "the expected counts", func() bool { return maps.Equal(got(), want) })
}

// counted is a gateway and boxo's own handler for the same content.
type counted struct {
	options           Options
	backend           boxo.IPFSBackend
	site, name        string // paths of one folder
	document, damaged string
}

func newCounted(t *testing.T) counted {
	node := newNode(t, false, func(c *config.Config) { c.Gateway.NoFetch = true })
	site := add(t, node, folder(map[string]string{"a.txt": "a text", "d/b.txt": "b",
		"web/index.html": "<html>"}))
	data := blocks.NewBlock([]byte(`{"a":1}`))
	data, err := blocks.NewBlockWithCid(data.RawData(), cid.NewCidV1(cid.DagJSON, data.Multihash()))
	if err != nil {
		t.Fatal(err)
	}
	damaged := add(t, node, files.NewBytesFile(testkit.Noise(0, 600<<10)))
	parts, err := node.DAG.Get(t.Context(), damaged.RootCid())
	if err != nil {
		t.Fatal(err)
	}
	c := counted{site: site.String(), document: path.FromCid(data.Cid()).String(),
		damaged: damaged.String(), options: Options{Node: node,
			WrapNames: func(namesys.NameSystem) namesys.NameSystem { return node.Namesys }}}
	c.name = ipns.NameFromPeer(node.Identity).AsPath().String()
	var made error
	c.backend, made = boxo.NewBlocksBackend(node.Blocks, boxo.WithNameSystem(node.Namesys),
		boxo.WithValueStore(node.Routing))
	if err := cmp.Or(made, node.Blocks.AddBlock(t.Context(), data),
		node.Blocks.DeleteBlock(t.Context(), parts.Links()[2].Cid),
		node.Namesys.Publish(t.Context(), node.PrivateKey, site,
			namesys.PublishWithTTL(time.Hour))); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c counted) boxo(to prometheus.Registerer) http.Handler {
	return boxo.NewHandler(boxo.Config{DeserializedResponses: true, MetricsRegistry: to}, c.backend)
}

// Each kind of request counts as it does in boxo's handler, which kubo's dashboards are made for.
// The second request finds a file in the cache, and then needs no backend.
func TestMetricsEqualKubos(t *testing.T) {
	c := newCounted(t)
	file := c.site + "/a.txt"
	plain := start(t, c.options)
	etag := ask(t, "GET", plain.url+file).Header.Get("Etag")
	for name, row := range map[string]struct {
		method, path string
		header       []string
	}{
		"file":             {"GET", file, nil},
		"range":            {"GET", file, []string{"Range", "bytes=1-3"}},
		"impossible range": {"GET", file, []string{"Range", "bytes=100-"}},
		"HEAD":             {"HEAD", file, nil},
		"index":            {"GET", c.site + "/web/", nil},
		"redirect":         {"GET", c.site + "/web", nil},
		"listing":          {"GET", c.site + "/d/", nil},
		"block":            {"GET", file + "?format=raw", nil},
		"range of a block": {"GET", file + "?format=raw", []string{"Range", "bytes=1-3"}},
		"CAR":              {"GET", c.site, []string{"Accept", "application/vnd.ipld.car"}},
		"TAR":              {"GET", c.site + "?format=tar", nil},
		"document":         {"GET", c.document, nil},
		"file by name":     {"GET", c.name + "/a.txt", nil},
		"index by name":    {"GET", c.name + "/web/", nil},
		"CAR by name":      {"GET", c.name + "?format=car", nil},
		"record":           {"GET", c.name + "?format=ipns-record", nil},
		"not modified":     {"GET", file, []string{"If-None-Match", etag}},
		"modified":         {"GET", file, []string{"If-None-Match", `"other"`}},
		"only if cached":   {"GET", file, []string{"Cache-Control", "only-if-cached"}},
		"missing":          {"GET", c.site + "/none", nil},
		"invalid":          {"GET", "/ipfs/none", nil},
		"damaged file":     {"GET", c.damaged, nil},
		"damaged CAR":      {"GET", c.damaged + "?format=car", nil},
		"damaged TAR":      {"GET", c.damaged + "?format=tar", nil},
	} {
		t.Run(name, func(t *testing.T) {
			ours, theirs := prometheus.NewRegistry(), prometheus.NewRegistry()
			o := c.options
			o.BoxoMetrics = ours
			g, reference := start(t, o), c.boxo(theirs)
			for _, ignored := range []string{"nothing", "ipfs_gw_backend"} {
				r, _ := http.NewRequestWithContext(t.Context(), row.method, g.url+row.path, nil)
				if row.header != nil {
					r.Header.Set(row.header[0], row.header[1])
				}
				direct := httptest.NewRequest(row.method, row.path, nil)
				direct.Header = r.Header.Clone()
				reference.ServeHTTP(httptest.NewRecorder(), direct)
				resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
				if err != nil {
					t.Fatal(err)
				}
				_, _ = io.Copy(io.Discard, resp.Body) // fails for damaged content
				resp.Body.Close()
				expectCounts(t, countsOf(t, theirs).without(ignored),
					func() counts { return countsOf(t, ours).without(ignored) })
			}
		})
	}
}

// The counts continue after a change of options, and a handler of boxo can share the registry.
func TestMetricsAreShared(t *testing.T) {
	c := newCounted(t)
	shared, alone := prometheus.NewRegistry(), prometheus.NewRegistry()
	c.options.BoxoMetrics = shared
	before := c.boxo(shared)
	g := start(t, c.options)
	file := c.site + "/a.txt"
	ask(t, "GET", g.url+file)
	use, err := g.Replace(complete(c.options))
	if err != nil {
		t.Fatal(err)
	}
	use()
	ask(t, "GET", g.url+file)
	reference := c.boxo(alone)
	for _, h := range []http.Handler{before, c.boxo(shared), reference, reference, reference,
		reference} {
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", file, nil))
	}
	expectCounts(t, countsOf(t, alone), func() counts { return countsOf(t, shared) })
}
