package fault

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestListRefusesOtherFilters(t *testing.T) {
	list := List(func(http.ResponseWriter, *http.Request) error { return nil },
		"name", "limit", "meta[KEY]")
	for query, refused := range map[string]string{
		"": "", "name=a&limit=1&meta[a]=b": "", "cachebuster=7&consistency=stale": "",
		"since=1": "since", "name=a&cid=": "cid", "name-prefix=a": "name-prefix",
		"name_prefix=a": "name_prefix", "Status=a": "Status", "name[]=a": "name[]",
		"meta-a=b": "meta-a", "meta[a=b": "meta[a", "metadata.a=b": "metadata.a", "mode=direct": "mode",
	} {
		err := list(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/?"+query, nil))
		if (err == nil) != (refused == "") {
			t.Errorf("%s: %v", query, err)
		}
		if err != nil && (Status(err) != http.StatusBadRequest ||
			!strings.Contains(err.Error(), `"`+refused+`"`) ||
			!strings.HasSuffix(err.Error(), "name, limit, meta[KEY]")) {
			t.Errorf("%s: status %d, %v", query, Status(err), err)
		}
	}
}
