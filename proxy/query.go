package proxy

import (
	"net/http"
	"net/url"
	"strings"
)

// HasParameter is like r.URL.Query().Has, but parses the query only if the name may be in it. Many
// steps of each request look for a rare parameter.
func HasParameter(r *http.Request, name string) bool {
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		key, _, _ := strings.Cut(pair, "=")
		if key, _ = url.QueryUnescape(key); key == name {
			return r.URL.Query().Has(name) // it skips malformed pairs
		}
	}
	return false
}
