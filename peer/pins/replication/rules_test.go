package replication

import (
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit/pintest"
)

func exactly(n int) Copies { return Copies{n, n} }

func claimWith(owner string, origin pinset.Copies, n int) pinset.Claim {
	c := pinset.Claim{Owner: owner, Pin: pintest.Plain(1), Copies: origin}
	exactly(n).SetIn(&c.Pin.PinOptions)
	return c
}

func TestRulesGiveClaimsTheirCopies(t *testing.T) {
	const unknown, follows, own = pinset.UnknownCopies, pinset.DefaultCopies, pinset.OwnCopies
	album := authz.ClaimPrefix("albums") + "1"
	unagreed := Rules{Default: exactly(2), FirstDefault: exactly(2)}
	upgraded := Rules{Default: exactly(2), FirstDefault: exactly(2), Agreed: true}
	bySettings := Rules{Default: exactly(3), FirstDefault: exactly(2), Agreed: true}
	commanded := Rules{Default: exactly(3), FirstDefault: exactly(2), Agreed: true,
		SetByOperator: true}
	withOwn := Rules{Default: exactly(2), FirstDefault: exactly(2), Agreed: true,
		Owners: map[string]Copies{album: exactly(4)}}
	for name, c := range map[string]struct {
		rules   Rules
		claim   pinset.Claim
		want    int
		changed bool
	}{
		"one peer's setting":             {unagreed, claimWith("", follows, 3), 3, false},
		"a follower":                     {commanded, claimWith("", follows, -1), 3, true},
		"a follower that is up to date":  {commanded, claimWith("", follows, 3), 3, false},
		"an own number":                  {commanded, claimWith("", own, 2), 2, false},
		"an old pin after an upgrade":    {upgraded, claimWith("", unknown, -1), -1, false},
		"an old object after an upgrade": {upgraded, claimWith(album, unknown, -1), -1, false},
		"an old object and new settings": {bySettings, claimWith(album, unknown, -1), -1, false},
		"an old object and a command":    {commanded, claimWith(album, unknown, -1), 3, true},
		"an old pin with the default":    {bySettings, claimWith("", unknown, 2), 3, true},
		"an old pin with another number": {commanded, claimWith("", unknown, 5), 5, false},
		"a resource with a number":       {withOwn, claimWith(album, follows, 2), 4, true},
		"an old object with that number": {withOwn, claimWith(album, unknown, 4), 4, true},
		"another owner":                  {withOwn, claimWith("", follows, 2), 2, false},
	} {
		got, changed := c.rules.Apply(pinset.Entry{Cid: c.claim.Pin.Cid}.With(c.claim))
		if copies := CopiesOf(got.Pin.PinOptions); copies != exactly(c.want) || changed != c.changed {
			t.Errorf("%s: got %s, changed %t; want %d, %t", name, copies, changed, c.want, c.changed)
		}
		if changed && got.Claims[0].Copies != follows {
			t.Errorf("%s: the claim does not follow afterwards", name)
		}
	}
}

func TestSharedContentKeepsTheLargestNumber(t *testing.T) {
	e := pinset.Entry{Cid: pintest.Cid(1)}.With(claimWith("ann", pinset.DefaultCopies, -1)).
		With(claimWith("bob", pinset.OwnCopies, 3))
	got, _ := Rules{Default: exactly(2), Agreed: true}.Apply(e)
	if CopiesOf(got.Pin.PinOptions) != exactly(3) || CopiesOf(got.PinOf("ann").PinOptions) != exactly(2) {
		t.Errorf("got %+v, want 3 copies of the pin and 2 in Ann's claim", got)
	}
}
