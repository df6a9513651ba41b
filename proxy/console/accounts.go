package console

import (
	"net/http"
	"net/url"
	"strings"

	wire "github.com/underlay/underlay/api"
)

// accountsRoot is the path of the page with all accounts.
const accountsRoot = adminRoot + "/accounts"

// The routes of the API for accounts.
const accountsRoute, tenantsRoute = "/access/accounts", "/access/tenants"

// accountsData is the input of the template for the accounts.
type accountsData struct {
	Accounts    []wire.Account
	Tenants     wire.Tenants
	Done, Fault string
}

// Quotas returns the limits of an account.
func (accountsData) Quotas(a wire.Account) []quotaData { return quotasOf(a.Quota) }

func (c *Console) accounts(w http.ResponseWriter, r *http.Request) error {
	return c.showAccounts(w, r, http.StatusOK, accountsData{Done: r.URL.Query().Get("done")})
}

func (c *Console) showAccounts(w http.ResponseWriter, r *http.Request, status int,
	d accountsData) error {
	for route, into := range map[string]any{accountsRoute: &d.Accounts, tenantsRoute: &d.Tenants} {
		if err := c.callAPI(r.Context(), http.MethodGet, route, nil, into); err != nil {
			return err
		}
	}
	return c.show(w, r, status, "accounts", "Accounts", d)
}

// changeAccounts renames an account, hands over its content, or switches tenants on or off.
func (c *Console) changeAccounts(w http.ResponseWriter, r *http.Request) (err error) {
	ctx, form, done := r.Context(), r.PostForm, "Saved."
	route := accountsRoute + "/" + url.PathEscape(form.Get("id"))
	switch {
	case form.Get("tenants") == "on", form.Get("tenants") == "off":
		wanted := wire.Tenants{On: form.Get("tenants") == "on"}
		err = c.callAPI(ctx, http.MethodPut, tenantsRoute, wanted, nil)
	case form.Get("id") == "":
		err = badRequest("the form names no account")
	case form.Has("to"):
		var given wire.Given
		err = c.callAPI(ctx, http.MethodPost, route+"/give", wire.GiveRequest{To: form.Get("to")}, &given)
		done = "Handed over (" + given.Summary() + ")."
	default:
		wanted := wire.AccountRequest{Name: strings.TrimSpace(form.Get("name"))}
		err = c.callAPI(ctx, http.MethodPut, route, wanted, nil)
	}
	if err != nil {
		return c.showAccounts(w, r, c.logFailure(r, err), accountsData{Fault: err.Error()})
	}
	return seeOther(w, r, accountsRoot+"?"+url.Values{"done": {done}}.Encode())
}
