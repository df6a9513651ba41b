package itest

import (
	"net/http"
	"strings"
	"testing"
)

// With access.tenants clients see and change only their own pins and keys, through every peer and
// API. Administrators see all.
func TestTenants(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "access: {tenants: true}\n", "--peers", "2")
	p := c.Peers[0]
	ann, bob := mustToken(t, p, `"add", "pin"`), mustToken(t, p, `"add", "pin"`)
	hers, both, ours := InlineCID("ann's"), InlineCID("of both"), InlineCID("the cluster's")
	as := func(p *Peer, method, path, token string) (int, string) {
		t.Helper()
		status, answer, err := p.tryBody(method, p.API+path, token)
		if err != nil {
			t.Fatal(err)
		}
		return status, answer
	}
	for cid, owners := range map[string][]string{hers: {ann}, both: {ann, bob}, ours: {adminToken}} {
		for _, owner := range owners {
			if status, answer := as(p, http.MethodPost, "/api/v0/pin/add?arg="+cid,
				owner); status != http.StatusOK {
				t.Fatalf("pin/add: status %d: %s", status, answer)
			}
		}
	}
	if status, answer := as(p, http.MethodPost, "/api/v0/key/gen?arg=blog",
		ann); status != http.StatusOK {
		t.Fatalf("key/gen: status %d: %s", status, answer)
	}
	for _, p := range c.Peers {
		for _, list := range []string{"POST /api/v0/pin/ls", "POST /api/v0/pin/ls?stream=true",
			"GET /allocations", "GET /pins", "GET /pins?local=false",
			"POST /api/v0/pin/verify?verbose=true"} {
			method, path, _ := strings.Cut(list, " ")
			for token, sees := range map[string]map[string]bool{ann: {hers: true, both: true},
				bob: {both: true}, adminToken: {hers: true, both: true, ours: true}} {
				status, answer := as(p, method, path, token)
				for _, cid := range []string{hers, both, ours} {
					if status != http.StatusOK || strings.Contains(answer, cid) != sees[cid] {
						t.Errorf("%s through %s: status %d, want 200; shows %s: %t, want %t", list, p.Name, status,
							cid, !sees[cid], sees[cid])
					}
				}
			}
		}
		for _, ask := range []struct {
			request string
			want    int
		}{
			{"GET /allocations/" + hers, 404}, {"DELETE /pins/" + hers, 404}, {"DELETE /pins/" + ours, 404},
			{"POST /api/v0/pin/rm?arg=" + ours, 500},
			{"POST /api/v0/pin/ls?arg=" + hers, 500}, {"GET /pins?local=true", 403},
			{"GET /pins/" + hers + "?local=true", 403}, {"GET /ui/pins", 403},
			{"POST /api/v0/files/ls", 200}, {"POST /api/v0/refs/local", 403},
			{"GET /psa/pins", 200}, {"POST /pins/recover", 403}, {"GET /allocations/" + both, 200},
			{"POST /api/v0/cat?arg=" + hers, 200},
		} {
			method, path, _ := strings.Cut(ask.request, " ")
			if status, answer := as(p, method, path, bob); status != ask.want {
				t.Errorf("%s through %s: status %d, want %d: %s", ask.request, p.Name, status, ask.want, answer)
			}
		}
		if status, err := p.Try(http.MethodGet, p.PSA+"/pins", bob); err != nil ||
			status != http.StatusOK {
			t.Errorf("port of the pinning service on %s: status %d, %v, want 200", p.Name, status, err)
		}
		for token, sees := range map[string]bool{ann: true, bob: false, adminToken: true} {
			if _, answer := as(p, http.MethodPost, "/api/v0/key/list", token); strings.Contains(answer,
				"blog") != sees {
				t.Errorf("key/list through %s: %s; shows blog: want %t", p.Name, answer, sees)
			}
		}
	}
}
