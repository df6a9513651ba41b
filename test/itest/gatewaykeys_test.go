package itest

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
)

// keyedPath returns the path of content that no pin has, with a gateway key in its query.
func keyedPath(key string) string {
	document := cid.NewCidV1(cid.DagJSON, cid.MustParse(InlineCID(strconv.Quote("keyed"))).Hash())
	return "/ipfs/" + document.String() + "?gatewayKey=" + key
}

// checkGatewayKey returns an error unless the gateway responds to a key with a status.
func (p *Peer) checkGatewayKey(key string, want int) error {
	if status, err := p.Try(http.MethodGet, p.Gateway+keyedPath(key), ""); status != want {
		return fmt.Errorf("the gateway of %s returns %d for the key %q, want %d: %v", p.Name, status,
			key, want, err)
	}
	return nil
}

func newGatewayKey(t testing.TB, p *Peer, name string) string {
	t.Helper()
	var made api.GatewayKey
	p.postFor(t, "/access/gatewaykeys", `{"name":"`+name+`"}`, &made)
	return made.Key
}

// A gateway key opens the gateways of all peers and nothing else, until it is revoked. A peer that
// starts without a leader has the last known keys.
func TestGatewayKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3)
	s.configure("gateway", "without_key", "pins")
	s.found(3)
	expect := func(key string, status int) {
		t.Helper()
		for _, p := range s.Peers {
			s.must(nil, p.checkGatewayKey(key, status))
		}
	}
	u := s.user(s.Peers[0])
	key := strings.TrimSpace(u.must("gateway", "key", "create", "-q", "shop"))
	expect(key, http.StatusOK)
	s.expectKeyInBaseURL(key)
	u.says("gateway key create other", "X-Gateway-Key", "gatewayKey=")
	u.fails("gateway key create shop", "already exists")
	u.says("gateway key ls", "shop", "other") // without a credential: the API is still open
	s.must(s.Peers[1].RPC("pin/ls"))

	s.use(mustToken(t, s.Peers[0], `"admin"`))
	s.expectOnlyForTheGateway(key)
	u = s.user(s.Peers[1])
	var revoked string
	for round := range 3 { // each peer holds its lease when the key changes
		revoked = newGatewayKey(t, s.Peers[round], "brief")
		expect(revoked, http.StatusOK)
		u.says("gateway key rm brief", "revoked brief")
		expect(revoked, http.StatusForbidden)
	}
	u.fails("gateway key rm brief", "no gateway key brief")
	u.says("audit", `create gateway key "shop"`, `revoke gateway key "brief"`)

	s.KillAll(s.Peers...)
	alone := s.Peers[2]
	s.Restart(alone)
	Eventually(t, time.Minute, func() error { return alone.checkGatewayKey(key, http.StatusOK) })
	s.must(nil, alone.checkGatewayKey(revoked, http.StatusForbidden))
	s.RestartReady(s.Peers[:2]...)
}

// expectKeyInBaseURL checks that a program which takes only a gateway's URL can send a key.
func (s *site) expectKeyInBaseURL(key string) {
	path, _, _ := strings.Cut(keyedPath(key), "?")
	resp, err := http.Get(strings.Replace(s.Peers[0].Gateway, "://", "://shop:"+key+"@", 1) + path)
	s.must(nil, err)
	s.must(ReadResponse(resp))
}

// expectOnlyForTheGateway checks that no API takes a gateway key, and that the gateway takes no
// other credential.
func (s *site) expectOnlyForTheGateway(key string) {
	p := s.Peers[0]
	for _, request := range []string{"POST /api/v0/pin/ls", "GET /pins", "GET /access/gatewaykeys",
		"POST /token", "GET /psa/pins", "GET /ui/pins", "GET /metrics"} {
		method, path, _ := strings.Cut(request, " ")
		for form, sign := range map[string]func(*http.Request){
			"token":    func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+key) },
			"password": func(r *http.Request) { r.SetBasicAuth("shop", key) },
			"header":   func(r *http.Request) { r.Header.Set("X-Gateway-Key", key) },
			"query":    func(r *http.Request) { r.URL.RawQuery = "gatewayKey=" + key },
		} {
			if _, err := s.signed(sign)[0].Do(method, path); !isStatus(err, http.StatusUnauthorized) {
				s.t.Errorf("%s with a gateway key as the %s: %v, want 401", request, form, err)
			}
		}
	}
	for _, id := range []string{"shop", "gateway:shop", key} {
		got, err := p.signedS3(api.S3Key{Grant: api.Grant{ID: id}, Secret: key}, "GET /", nil)
		if got.status != http.StatusForbidden {
			s.t.Errorf("S3 with the access key %s: %d, %v, want 403", id, got.status, err)
		}
	}
	var s3 api.S3Key
	p.postFor(s.t, "/access/s3keys", `{"kind": "on-ipfs"}`, &s3)
	for _, other := range []string{"", "shop", s.token, s3.ID, s3.Secret} {
		s.must(nil, p.checkGatewayKey(other, http.StatusForbidden))
	}
}
