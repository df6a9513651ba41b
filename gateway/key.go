package gateway

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"

	"github.com/underlay/underlay/gateway/forwarded"
	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/gatewayconf"
)

// keyNames are the names under which a key travels. Applications that were written for Pinata or
// Filebase send the later ones.
var keyNames = [...]struct{ header, parameter string }{
	{gatewayconf.KeyHeader, gatewayconf.KeyParameter},
	{"X-Pinata-Gateway-Token", "pinataGatewayToken"},
	{"X-Filebase-Gateway-Token", "filebaseGatewayToken"},
}

// maxKeysPerName bounds the keys that are looked up for a request: one from the query, and one from
// the header.
const maxKeysPerName = 2

// keyHash is the SHA-256 of a key. Unlike a decoded string, it reaches Options.Key without an
// allocation.
type keyHash = [sha256.Size]byte

// maxCredentialBytes bounds the text that is read of a credential. Gateway keys are much shorter.
const maxCredentialBytes = 512

func hashKey(secret string) keyHash {
	var text [maxCredentialBytes]byte // a conversion would allocate
	return sha256.Sum256(text[:copy(text[:], secret)])
}

// hashAuthorization returns the hash of the bearer token or the basic password in an Authorization
// header. The user name is never a key, because proxies log it.
func hashAuthorization(header string) (hash keyHash, ok bool) {
	scheme, credential, _ := strings.Cut(header, " ")
	credential = strings.TrimLeft(credential, " ")
	if strings.EqualFold(scheme, "Bearer") {
		return hashKey(credential), true
	}
	if !strings.EqualFold(scheme, "Basic") || len(credential) > maxCredentialBytes {
		return hash, false
	}
	var encoded, login [maxCredentialBytes]byte // Request.BasicAuth would allocate
	n, err := base64.StdEncoding.Decode(login[:], encoded[:copy(encoded[:], credential)])
	if err != nil {
		return hash, false
	}
	_, password, ok := bytes.Cut(login[:n], []byte(":"))
	return sha256.Sum256(password), ok
}

// takeKey moves the keys in a request's query into its header, so that no later step repeats
// them. Only a redirect that stays on this gateway gets them back.
func (h hostRules) takeKey(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !mayHaveKey(r.URL.RawQuery) {
			next.ServeHTTP(w, r)
			return
		}
		keys := moveKeys(r)
		headerhook.Serve(next, w, r, func(header http.Header) {
			if to := header.Get("Location"); keys != "" && to != "" && h.staysHere(r, to) {
				header.Set("Location", pages.WithParameters(to, keys))
				markUnshared(header, "private, no-store") // a cache may ignore the query
			}
		})
	})
}

func mayHaveKey(query string) bool {
	for _, names := range &keyNames {
		if strings.Contains(query, names.parameter) {
			return true
		}
	}
	return false
}

// moveKeys moves the keys from the query to the header, and returns their parameters. The other
// parameters stay as they were written.
func moveKeys(r *http.Request) string {
	var keys, others []string
	for parameter := range strings.SplitSeq(r.URL.RawQuery, "&") {
		name, secret, _ := strings.Cut(parameter, "=")
		if header := keyHeaderFor(name); header != "" {
			r.Header.Add(header, secret) // a valid key needs no encoding
			keys = append(keys, parameter)
		} else {
			others = append(others, parameter)
		}
	}
	r.URL.RawQuery = strings.Join(others, "&")
	return strings.Join(keys, "&")
}

func keyHeaderFor(parameter string) string {
	for _, names := range &keyNames {
		if parameter == names.parameter {
			return names.header
		}
	}
	return ""
}

// staysHere reports whether a redirect leads to the request's own host, or to a subdomain of the
// same gateway, without giving up TLS. Anybody's _redirects can name the target, so forms that
// browsers read differently from package url do not count.
func (h hostRules) staysHere(r *http.Request, location string) bool {
	to, err := url.Parse(location)
	switch {
	case err != nil, to.User != nil, strings.Contains(location, `\`):
		return false
	case strings.HasPrefix(location, "/") && !strings.HasPrefix(location, "//"):
		return true
	case to.Host == "", to.Scheme == "http" && r.Header.Get(forwarded.Proto) == "https",
		to.Scheme != "" && to.Scheme != "http" && to.Scheme != "https":
		return false
	}
	return h.gatewayOf(hostOnly(canonicalHost(to.Host)), r) == h.gatewayOf(hostOnly(r.Host), r)
}

// gatewayOf returns the subdomain gateway that a host name belongs to, or else the name itself.
func (h hostRules) gatewayOf(name string, r *http.Request) string {
	_, rest, _ := strings.Cut(name, ".")
	namespace, gateway, _ := strings.Cut(rest, ".")
	port := strings.TrimPrefix(r.Host, hostOnly(r.Host)) // kubo's settings may name a host with one
	if rule, named := h.ruleFor(gateway + port); named && rule.UseSubdomains &&
		(namespace == "ipfs" || namespace == "ipns") {
		return gateway
	}
	return name
}
