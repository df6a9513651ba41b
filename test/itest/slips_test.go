package itest

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
)

// slips is a cluster with two copies, whose operator and an account make mistakes.
type slips struct {
	*site
	operator *Peer
	admin    *commandLine
	shop     claimant
}

// A repeated unpin removes no claim of another account, a repeated pin erases no option, and a mass
// unpin can be undone.
func TestSlips(t *testing.T) {
	t.Parallel()
	s := slips{site: startSite(t, 3, newDirectory(t))}
	s.operator = s.Others(s.Leader())[0]
	s.admin, s.shop = s.user(s.operator), newClaimant(t, s.operator, "shop")
	s.admin.expect(0, "content is lost with the disk", "copies", "1")
	s.admin.must("copies", "2")
	s.repeatOwnUnpins()
	s.undoMassUnpin()
	s.repeatUnpins()
	s.pinAgain(s.admin, s.operator, 2)
	s.printStates()

	other := startSite(t, 1, newDirectory(t))
	other.user(other.Peers[0]).says("restore --missing "+filepath.Join(s.admin.dir, "state.backup"),
		"restored 1 pin, removed 0", "2 pins of the absent account")
	other.KillAll(other.Peers...) // the final check would wait for a second copy
}

// claimNames returns the sorted names of the claims on a CID.
func (s slips) claimNames(cid string) string {
	var claims []api.Claim
	if err := s.operator.get("/pins/"+cid+"/claims", &claims); !isStatus(err, http.StatusNotFound) {
		s.must(nil, err)
	}
	var names []string
	for _, c := range claims {
		names = append(names, c.Name)
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

func (s slips) expectClaims(want map[string]string) {
	s.t.Helper()
	for cid, names := range want {
		if got := s.claimNames(cid); got != names {
			s.t.Errorf("the claims on %s are %q, want %q", cid, got, names)
		}
	}
}

func (s slips) pin(by *Peer, cid, query string) { s.must(by.post("/pins/"+cid+"?"+query, "")) }

func (s slips) repeatOwnUnpins() {
	cid := InlineCID("a logo")
	s.pin(s.shop.Peer, cid, "name=shop")
	s.must(s.shop.RequestPin(cid, "request"))
	for argument, notFound := range map[string]int{cid: 3, "/ipfs/" + cid: 3, "-": 1} {
		s.pin(s.operator, cid, "name=operator")
		for _, code := range []int{0, notFound} {
			if out := s.admin.run("\n"+cid+"\n", "pin", "rm", "--own", argument); out.code != code {
				s.t.Errorf("pin rm --own %s: %+v, want the exit code %d", argument, out, code)
			}
			s.expectClaims(map[string]string{cid: "request shop"})
		}
	}
	route := "/pins/" + cid + "/claims/own"
	s.must(s.shop.Do(http.MethodDelete, route))
	if _, err := s.shop.Do(http.MethodDelete, route); !isStatus(err, http.StatusNotFound) {
		s.t.Errorf("the account's second unpin: %v", err)
	}
	s.expectClaims(map[string]string{cid: "request"})
}

func (s slips) undoMassUnpin() {
	// Of the claims on this content, the one that puts it on every peer expires.
	content := s.add(s.shop.Peer, []byte("only in the backup"), "")
	shared, requested := InlineCID("shared"), InlineCID("requested")
	s.pin(s.shop.Peer, content, "name=content")
	s.pin(s.shop.Peer, shared, "name=shop")
	s.pin(s.operator, shared, "name=before")
	s.must(s.shop.RequestPin(requested, "request"))
	s.pin(s.operator, content, "name=brief&expire-in=4s&replication=-1")
	s.admin.must("backup", "--state-only", "state.backup")
	s.backUp(s.operator)
	Eventually(s.t, time.Minute, func() error {
		if names := s.claimNames(content); names != "content" {
			return fmt.Errorf("the claims are %q", names)
		}
		return nil
	})

	s.admin.must("pin", "rm", "--all-owners", content, shared, requested)
	s.awaitCollected(content)
	later := InlineCID("later")
	s.pin(s.operator, later, "name=later")
	s.pin(s.operator, shared, "name=changed")

	s.admin.fails("restore --missing --force", "exclude each other")
	s.admin.says("restore --missing --dry-run", "would restore 2 pins, and remove 0")
	s.expectClaims(map[string]string{content: "", shared: "changed"})
	want := map[string]string{content: "content", shared: "changed shop", later: "later",
		requested: ""}
	s.admin.says("restore --missing --wait", "restored 2 pins, removed 0")
	s.expectClaims(want)
	s.must(nil, s.operator.PinnedOn(content, 2))

	s.must(s.shop.Do(http.MethodDelete, "/pins/"+shared+"/claims/own"))
	s.admin.says("restore --missing state.backup", "restored 1 pin, removed 0")
	s.admin.says("restore --missing state.backup", "restored 0 pins, removed 0")
	s.expectClaims(want)
}

// awaitCollected collects garbage until no peer has a block.
func (s slips) awaitCollected(cid string) {
	for _, p := range s.Peers {
		Eventually(s.t, time.Minute, func() error {
			s.must(p.RPC("repo/gc"))
			if _, err := p.NodeRPC("block/stat", cid, "offline=true"); err == nil {
				return fmt.Errorf("%s still has %s", p.Name, cid)
			}
			return nil
		})
	}
}
