package itest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// sharedQuota is the limit of the accounts in secondClaims, in bytes.
const sharedQuota = 1500

// claimedContent is content that eve has claimed before any peer had it.
type claimedContent struct {
	steps, content, cid, eve string
	othersStay               bool
}

// secondClaims checks that content counts for an account, however many claims it has got while its
// size was unknown. The account loses its claims if it has no space, and others keep theirs.
func (c *Cluster) secondClaims(t *testing.T) { c.settleClaims(t, c.claimMissing(t)) }

// claimMissing claims content that no peer has, in many ways, through the second peer.
func (c *Cluster) claimMissing(t *testing.T) []claimedContent {
	p := c.Peers[1]
	_, bob := p.makeLimited(t, `"max_bytes": 1000000`)
	var all []claimedContent
	for steps, othersStay := range map[string]bool{
		"eve requests":                       false,
		"eve requests, eve requests":         false,
		"eve pins, eve requests":             false,
		"eve requests, bob pins":             true,
		"bob requests, eve pins":             true,
		"admin pins, eve requests":           true,
		"eve pins, admin pins":               true,
		"bob pins, eve lists":                true,
		"eve pins, bob pins, bob unpins":     false,
		"bob pins, eve requests, bob unpins": false,
	} {
		for _, size := range []int{sharedQuota, sharedQuota + 1} {
			c.As(adminToken)
			one := claimedContent{steps: steps, content: fmt.Sprintf("%*s", size, steps), othersStay: othersStay}
			_, one.eve = p.makeLimited(t, fmt.Sprintf(`"max_bytes": %d`, sharedQuota))
			one.cid = missingCIDOf(one.content)
			for step := range strings.SplitSeq(steps, ", ") {
				who, does, _ := strings.Cut(step, " ")
				c.As(map[string]string{"eve": one.eve, "bob": bob, "admin": adminToken}[who])
				if err := p.changeClaim(does, one.cid); err != nil {
					t.Fatalf("%s: %s: %v", steps, step, err)
				}
			}
			all = append(all, one)
		}
	}
	c.As(adminToken)
	return all
}

// settleClaims provides the content of claims, and checks who pays for it and who loses it.
func (c *Cluster) settleClaims(t *testing.T, all []claimedContent) {
	p := c.Peers[1]
	for _, one := range all {
		p.mustPut(t, []byte(one.content))
	}
	for _, one := range all {
		Eventually(t, time.Minute, func() error {
			if err := c.checkClaimed(p, one); err != nil {
				return fmt.Errorf("%s, with %d bytes: %w", one.steps, len(one.content), err)
			}
			return nil
		})
	}
	for _, one := range all { // another account's request brings no refused one back
		c.As(adminToken)
		c.must(nil, p.changeClaim("requests", one.cid))
		one.othersStay = true
		if err := c.checkClaimed(p, one); err != nil {
			t.Errorf("%s, with %d bytes, admin requests: %v", one.steps, len(one.content), err)
		}
	}
	c.As(adminToken)
}

func (p *Peer) changeClaim(does, cid string) (err error) {
	switch does {
	case "requests":
		_, err = p.RequestPin(cid, "")
	case "pins":
		_, err = p.Do(http.MethodPost, "/pins/"+cid)
	case "lists":
		_, err = p.bulk(strings.NewReader(fmt.Sprintf("{\"cid\": %q}\n", cid)))
	default:
		_, err = p.Do(http.MethodDelete, "/pins/"+cid)
	}
	return err
}

// checkClaimed returns nil if eve pays for the content, or has lost it for lack of space.
func (c *Cluster) checkClaimed(p *Peer, one claimedContent) error {
	fits, want := len(one.content) <= sharedQuota, usage{}
	if fits {
		want = usage{1, sharedQuota}
	}
	c.As(one.eve)
	if got, err := p.used(); err != nil || got != want {
		return fmt.Errorf("eve's usage is %+v, %v, want %+v", got, err, want)
	}
	if own, _ := p.owners(one.cid); len(own) > 0 != fits { // an error gives no owners
		return fmt.Errorf("eve has the claims %q", own)
	}
	requests, err := p.PinRequests("cid="+one.cid, anyStatus)
	if err != nil {
		return err
	}
	for _, r := range requests.Results {
		if !fits && (r.Status != "failed" || !strings.Contains(r.Info["status_details"], "quota")) {
			return fmt.Errorf("eve's request is %s, %v, want it failed for her quota", r.Status, r.Info)
		}
	}
	c.As(adminToken)
	if _, err := p.Allocation(one.cid); (err == nil) != (fits || one.othersStay) {
		return fmt.Errorf("the lookup of the pin gives the error %v", err)
	}
	return nil
}
