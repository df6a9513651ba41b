package accounts

import (
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/proxy/access"
)

// Without force, no change brings forward the time at which the cluster has no administrator.
func TestWaysToLoseTheLastAdmin(t *testing.T) {
	const day, week, never = `"expire_in": "24h"`, `"expire_in": "168h"`, `"expires": null`
	const refused, changed, removed = http.StatusConflict, http.StatusOK, http.StatusNoContent
	for name, c := range map[string]struct {
		own, other string // the ends of the administrator and of a second one
		change     string // empty: a removal
		want       int
	}{
		"an end":                      {never, "", day, refused},
		"a date":                      {never, "", `"expires": "2999-01-01T00:00:00Z"`, refused},
		"an earlier end":              {week, "", day, refused},
		"a later end":                 {day, "", week, changed},
		"no end":                      {day, "", never, changed},
		"a quota":                     {day, "", `"max_pins": 1`, changed},
		"fewer scopes":                {never, "", `"scopes": ["pin"]`, refused},
		"only a name":                 {never, "", `"scopes": ["publish:a"]`, refused},
		"a removal":                   {day, "", "", refused},
		"an end, the other ends":      {never, week, day, refused},
		"fewer, the other ends":       {never, week, `"scopes": ["pin"]`, refused},
		"a removal, the other ends":   {never, week, "", refused},
		"an end, the other stays":     {never, never, day, changed},
		"a removal, the other lasts":  {day, week, "", removed},
		"a removal, the other stays":  {never, never, "", removed},
		"a removal, a person is left": {never, "person", "", refused},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRigs(t, 1, nil)[0]
			id, admin := r.token("", `"admin"`, c.own)
			r.want(http.StatusOK, "POST", "/token", admin, "") // it ends with its parent
			if strings.Contains(c.other, ":") {
				r.token(admin, `"admin"`, c.other)
			} else if c.other == "person" {
				p := newIDP(t)
				p.Claims = map[string]any{"sub": "1", "groups": "ops"}
				r.useProvider(p, "groups", map[string]access.Scopes{"ops": access.Admin})
				r.logIn()
			}
			method, forced := "PUT", changed
			if c.change == "" {
				method, forced = "DELETE", removed
			}
			r.want(c.want, method, "/access/tokens/"+id, admin, "{"+c.change+"}")
			if c.want == refused {
				r.want(forced, method, "/access/tokens/"+id+"?force=true", admin, "{"+c.change+"}")
			}
		})
	}
}

func TestLastAdminIsAUser(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	r.want(http.StatusCreated, "POST", "/access/users", "",
		`{"name": "ann", "password": "ann's password", "scopes": ["admin"]}`)
	r.want(http.StatusConflict, "PUT", "/access/users/ann", "ann:ann's password",
		`{"expire_in": "1h"}`)
}
