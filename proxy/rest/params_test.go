package rest

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/testkit"
)

func TestMisspelledParametersAreRefused(t *testing.T) {
	for query, meant := range map[string]string{
		"expire_in=1h": "expire-in", "Replication-Min=2": "replication-min",
		"name_prefix=a": "name-prefix", "expire-in=1h&meta-a=b": "", "cachebuster=7": "",
	} {
		err := fault.CheckNames(&http.Request{URL: &url.URL{RawQuery: query}}, parameters())
		if (err == nil) != (meant == "") {
			t.Errorf("%s: %v", query, err)
		}
		if err != nil && (fault.Status(err) != http.StatusBadRequest ||
			!strings.Contains(err.Error(), "did you mean "+meant)) {
			t.Errorf("%s: %v", query, err)
		}
	}
}

func TestUnknownParametersGetAWarning(t *testing.T) {
	stock, err := clusterapi.DefaultAddParams().ToQueryString()
	testkit.Must(t, err)
	server := serve(t, newFake(), nil)
	for _, c := range []struct {
		path, want string
		count      int
	}{
		{"/pins?limt=1", `"limt" is ignored; did you mean limit?`, 1},
		{"/id?%0d%0a%c3%a9", `"\r\n\u00e9"`, 1},
		{"/id?a&b&c&d&e&f&g", `"e"`, 5},
		{"/allocations?limit=1&meta-a-b=c&consistency=stale", "", 0},
		{"/id?at=0.1&at=0.2", "", 0}, // a list, as client.NameLinks sends it
		{"/id?base=x&" + stock, "", 0},
	} {
		resp, err := http.Get(server.URL + c.path)
		testkit.Must(t, err)
		resp.Body.Close()
		got := resp.Header.Values(fault.WarningHeader)
		if resp.StatusCode >= 300 || len(got) != c.count ||
			!strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s: status %d, warnings %q", c.path, resp.StatusCode, got)
		}
	}
}

func TestDescribedParametersAreKnown(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	testkit.Must(t, err)
	for path, item := range doc.Paths.Map() {
		for _, operation := range item.Operations() {
			for _, p := range slices.Concat(item.Parameters, operation.Parameters) {
				if p.Value.In == "query" && !slices.Contains(allParameters(), p.Value.Name) {
					t.Errorf("%s: add %s to allParameters", path, p.Value.Name)
				}
			}
		}
	}
}

func TestListsOfPinsApplyTheirFilters(t *testing.T) {
	f := newFake()
	for c, name := range map[string]string{cid1: "cat", cid2: "catalog"} {
		f.pins[c] = clusterapi.PinWithOpts(mustCid(c), clusterapi.PinOptions{Name: name})
	}
	server, both := serve(t, f, nil), "/pins?cids="+cid1+","+cid2
	for path, want := range map[string]struct{ status, pins int }{
		"/allocations?name=cat":                  {200, 1},
		"/allocations?name=cat&name-prefix=c":    {200, 1},
		"/allocations?name=cat&name-prefix=cata": {204, 0},
		"/allocations?name=ca":                   {204, 0},
		"/allocations?name=":                     {400, 0},
		"/allocations?since=1":                   {400, 0},
		"/allocations?cids=" + cid1:              {400, 0},
		"/pins?local=true&name=cat":              {400, 0},
		"/pins?local=true&meta-a=b":              {400, 0},
		"/pins?local=false&filter=&cids=":        {200, 2}, // as IPFS Cluster's client sends it
		both + "&limit=1":                        {400, 0},
		both + "&filter=pinned":                  {200, 2},
		both + "&filter=error":                   {204, 0},
		both + "&filter=error&local=true":        {204, 0},
	} {
		got := ask(t, http.MethodGet, server.URL+path, "")
		if got.StatusCode != want.status || strings.Count(got.body, `"name":"cat`) != want.pins {
			t.Errorf("%s: status %d, body %s, want %+v", path, got.StatusCode, got.body, want)
		}
	}
}
