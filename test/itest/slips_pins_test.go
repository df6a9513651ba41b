package itest

import (
	"fmt"
	"net/http"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// unpinWay unpins a CID as the operator, and returns all that the answer says.
type unpinWay func(cid string, allOwners bool) string

func (s slips) unpinWays() map[string]unpinWay {
	send := func(method, path string, all bool) string {
		body, err := s.operator.Do(method, fmt.Sprintf("%sall-owners=%t", path, all))
		return fmt.Sprint(string(body), err)
	}
	command := func(input, argument string, all bool) string {
		return s.admin.run(input, "pin", "rm", fmt.Sprint("--all-owners=", all), argument).stderr
	}
	updates := 0
	return map[string]unpinWay{
		"by CID": func(c string, all bool) string { return send(http.MethodDelete, "/pins/"+c+"?", all) },
		"by path": func(c string, all bool) string {
			return send(http.MethodDelete, "/pins/ipfs/"+c+"?", all)
		},
		"pin/rm": func(c string, all bool) string {
			return send(http.MethodPost, s.operator.API+"/api/v0/pin/rm?arg="+c+"&", all)
		},
		"pin/update": func(c string, all bool) string {
			updates++
			to := s.add(s.shop.Peer, fmt.Append(nil, "successor ", updates), "")
			return send(http.MethodPost, s.operator.API+"/api/v0/pin/update?arg="+c+"&arg="+to+"&", all)
		},
		"command": func(c string, all bool) string { return command("", c, all) },
		"in bulk": func(c string, all bool) string { return command(c+"\n", "-", all) },
	}
}

// repeatUnpins: an administrator removes another account's claim only with all-owners.
func (s slips) repeatUnpins() {
	for name, unpin := range s.unpinWays() {
		cid := s.add(s.shop.Peer, []byte("unpinned "+name), "")
		s.pin(s.shop.Peer, cid, "name=shop")
		s.pin(s.operator, cid, "name=operator")
		unpin(cid, false)
		if said := unpin(cid, false); !strings.Contains(said, "--all-owners") {
			s.t.Errorf("%s: the second unpin says %q, want a refusal with the flag", name, said)
		}
		s.expectClaims(map[string]string{cid: "shop"})
		s.pin(s.operator, cid, "name=operator")
		unpin(cid, true)
		s.expectClaims(map[string]string{cid: ""})
		s.Unpinned(cid)
	}

	cid := InlineCID("a request")
	made, err := s.shop.RequestPin(cid, "request")
	s.must(nil, err)
	request := s.operator.PSA + "/pins/" + made.RequestID
	for path, by := range map[string]*Peer{request: s.operator, "/pins/" + cid: s.operator,
		"/pins/" + cid + "?all-owners=true": s.shop.Peer} {
		if _, err := by.Do(http.MethodDelete, path); !isStatus(err, http.StatusForbidden) {
			s.t.Errorf("DELETE %s: %v, want status 403", path, err)
		}
	}
	s.expectClaims(map[string]string{cid: "request"})
	s.must(s.operator.Do(http.MethodDelete, request+"?all-owners=true"))
	s.expectClaims(map[string]string{cid: ""})
}

// pinAgain checks that "pin add" through a peer changes only the given options. usual is the
// cluster's default number of copies.
func (c *Cluster) pinAgain(u *commandLine, p *Peer, usual int) {
	for _, inList := range []bool{false, true} {
		cid := InlineCID(fmt.Sprint("pinned again ", inList))
		for _, step := range []struct{ flags, want string }{
			{"--name=a --meta=k=1 --copies=1 --expire-in=9h --direct", "a map[k:1] 1 expires direct"},
			{"--meta=l=2", "a map[k:1 l:2] 1 expires recursive"},
			{"--name=b --meta=k=", "b map[l:2] 1 expires recursive"},
			{"--copies=default --expire-in=never", fmt.Sprint("b map[l:2] ", usual, " stays recursive")},
			{"--expire-in=9h", fmt.Sprint("b map[l:2] ", usual, " expires recursive")},
		} {
			argument := map[bool]string{false: cid, true: "-"}[inList]
			out := u.run(cid+"\n", strings.Fields("--api "+p.API+" pin add "+step.flags+" "+argument)...)
			if got := c.optionsOf(p, cid); got != step.want || out.code != 0 {
				c.t.Errorf("pin add %s %s: got %q, want %q: %+v", step.flags, argument, got, step.want, out)
			}
		}
		u.run(fmt.Sprintf(`{"cid":%q,"expire_at":"0001-01-01T00:00:00Z"}`, cid), "--api", p.API,
			"pin", "add", "-")
		if got := c.optionsOf(p, cid); !strings.Contains(got, "stays") {
			c.t.Errorf("after a line of \"pin ls --json\" without an end: got %q", got)
		}
	}
}

// optionsOf describes the options of a pin.
func (c *Cluster) optionsOf(p *Peer, cid string) string {
	var pin clusterapi.Pin
	c.must(nil, p.get("/allocations/"+cid, &pin))
	end := map[bool]string{false: "expires", true: "stays"}[pin.ExpireAt.IsZero()]
	return fmt.Sprintf("%s %v %d %s %s", pin.Name, pin.Metadata, pin.ReplicationFactorMax, end,
		pin.Mode)
}

// printStates: "pin add" calls only content pinned that a peer has.
func (s slips) printStates() {
	held := s.add(s.shop.Peer, []byte("held"), "")
	want := "pinned " + held + "\npinning " + missingCID + "\n"
	if got := s.admin.must("pin", "add", held, missingCID); got != want {
		s.t.Errorf("pin add prints %q, want %q", got, want)
	}
	s.admin.must("pin", "rm", missingCID)
}
