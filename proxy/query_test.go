package proxy

import (
	"net/http"
	"net/url"
	"testing"
)

func TestHasParameterAgreesWithTheParser(t *testing.T) {
	for _, query := range []string{"", "offline", "offline=", "a=1&offline=true", "%6Fffline=1",
		"arg=offline", "offline2=1", "offline=%zz", "offline=1;a=2", "a;offline=1", "%=1&&offline"} {
		r := &http.Request{URL: &url.URL{RawQuery: query}}
		if got := HasParameter(r, "offline"); got != r.URL.Query().Has("offline") {
			t.Errorf("%q: got %t", query, got)
		}
	}
}
