package rest

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

func TestUnknownParametersAreRefused(t *testing.T) {
	stock, err := clusterapi.DefaultAddParams().ToQueryString()
	testkit.Must(t, err)
	server := serve(t, newFake(), nil)
	for path, want := range map[string]string{
		"/pins?limt=1": "did you mean limit?", "/id?expire_in=1h": "did you mean expire-in?",
		"/id?Replication-Min=2": "did you mean replication-min?",
		"/id?name_prefix=a":     "did you mean name-prefix?",
		"/id?cachebuster=7":     "leave it out",
		"/allocations?limit=1&meta-a-b=c&consistency=stale": "",
		"/id?at=0.1&at=0.2":   "", // a list, as client.NameLinks sends it
		"/id?base=x&" + stock: "",
	} {
		resp, err := http.Get(server.URL + path)
		testkit.Must(t, err)
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		testkit.Must(t, err)
		if want == "" && resp.StatusCode >= 300 ||
			want != "" && (resp.StatusCode != 400 || !strings.Contains(string(body), want)) {
			t.Errorf("%s: status %d, %s, want %q", path, resp.StatusCode, body, want)
		}
	}
}

func TestDescribedParametersAreKnown(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromFile("../../docs/reference/openapi.yaml")
	testkit.Must(t, err)
	for path, item := range doc.Paths.Map() {
		for _, operation := range item.Operations() {
			for _, p := range slices.Concat(item.Parameters, operation.Parameters) {
				if p.Value.In == "query" && !slices.Contains(parameters(), p.Value.Name) {
					t.Errorf("%s: add %s to parameters", path, p.Value.Name)
				}
			}
		}
	}
}
