package authz

import "testing"

// The rule, for each kind of caller, thing and owner.
func TestMay(t *testing.T) {
	ann := Owner{Name: "user ann", Confined: true}
	tenant := ann
	tenant.Tenant = true
	callers := []Owner{{}, {Name: "user root"}, ann, tenant, {Confined: true}}
	for _, c := range []struct {
		do    Permission
		what  ResourceKind
		owner string
		may   string // one letter for each caller
	}{
		{See, KindPin, "user ann", "yyyyy"}, {See, KindPin, "user bob", "yyyny"},
		{See, KindPin, "", "yyyny"},
		{See, KindKey, "user bob", "yyyny"}, {See, KindClaim, "user ann", "yyyyn"},
		{See, KindClaim, "user bob", "yynnn"}, {See, KindClaim, "", "yynny"},
		{See, KindClaim, Anybody, "yyyny"}, {Change, KindClaim, Anybody, "yyyny"},
		{Change, KindClaim, "user ann", "yyyyn"}, {Change, KindClaim, "user bob", "yynnn"},
		{Change, KindClaim, "", "yynny"}, {Change, KindKey, "user bob", "yynnn"},
		{Change, KindKey, "", "yynny"},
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
