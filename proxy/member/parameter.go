package member

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/underlay/underlay/proxy/fault"
)

// Parameter is the query parameter that selects a peer, like [Header].
const Parameter = "peer"

// MoveParameter returns a request that has [Header] in place of [Parameter], so that later steps
// and other members need to know only the header. It refuses an empty name and conflicting ones.
func MoveParameter(r *http.Request) (*http.Request, error) {
	var others []string // as they were written, so that the handler still sees a malformed one
	name, found := NamedPeer(r), false
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		key, escaped, _ := strings.Cut(pair, "=")
		if key, _ = url.QueryUnescape(key); key != Parameter {
			others = append(others, pair)
			continue
		}
		value, err := url.QueryUnescape(escaped)
		switch {
		case err != nil || value == "":
			return nil, fault.Errorf(http.StatusBadRequest,
				"parameter %s invalid: it must be the name or ID of a peer", Parameter)
		case name != "" && name != value:
			return nil, fault.Errorf(http.StatusBadRequest,
				"the request names the peers %.80q and %.80q; name only one", name, value)
		}
		name, found = value, true
	}
	if !found {
		return r, nil
	}
	r = r.Clone(r.Context())
	r.URL.RawQuery = strings.Join(others, "&")
	r.Header.Set(Header, name)
	return r, nil
}

// RefuseParameter returns an error if a request has [Parameter]. It is for routes that cannot be
// sent to another peer.
func RefuseParameter(r *http.Request) error {
	if !r.URL.Query().Has(Parameter) {
		return nil
	}
	return fault.Errorf(http.StatusBadRequest, "parameter %s invalid: this route cannot select a "+
		"peer; leave it out, or use that peer's own address", Parameter)
}

// LocalOnly applies [RefuseParameter] to a handler whose responses describe this peer.
func LocalOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := RefuseParameter(r); err != nil {
			fault.WriteREST(w, fault.Status(err), err)
			return
		}
		next.ServeHTTP(w, r)
	})
}
