package consensus

import "testing"

// The rule, for each kind of caller, thing and owner.
func TestMay(t *testing.T) {
	ann := Owner{Name: "user ann", Confined: true}
	tenant := ann
	tenant.Apart = true
	callers := []Owner{{}, {Name: "user root"}, ann, tenant, {Confined: true}}
	for _, c := range []struct {
		do    Act
		what  Thing
		owner string
		may   string // one letter for each caller
	}{
		{See, APin, "user ann", "yyyyy"}, {See, APin, "user bob", "yyyny"}, {See, APin, "", "yyyny"},
		{See, AKey, "user bob", "yyyny"}, {See, AClaim, "user ann", "yyyyn"},
		{See, AClaim, "user bob", "yynnn"}, {See, AClaim, "", "yynny"},
		{See, AClaim, Anybody, "yyyny"}, {Change, AClaim, Anybody, "yyyny"},
		{Change, AClaim, "user ann", "yyyyn"}, {Change, AClaim, "user bob", "yynnn"},
		{Change, AClaim, "", "yynny"}, {Change, AKey, "user bob", "yynnn"},
		{Change, AKey, "", "yynny"},
	} {
		if OwnerOf(t.Context()).May(c.do, c.what, c.owner) {
			t.Errorf("nobody may do %d to %d of %q", c.do, c.what, c.owner)
		}
		for i, who := range callers {
			if got, want := who.May(c.do, c.what, c.owner), c.may[i] == 'y'; got != want {
				t.Errorf("%+v may do %d to %d of %q: %t, want %t", who, c.do, c.what, c.owner, got, want)
			}
		}
	}
}
