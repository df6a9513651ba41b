package console

import (
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

// accountsRoot is the path of the page with all accounts.
const accountsRoot = adminRoot + "/accounts"

// Routes of the accounts API.
const accountsRoute, tenantsRoute = "/access/accounts", "/access/tenants"

func accountsPage(c *call) error { return c.showAccounts(noticeOf(c.r)) }

func (c *call) showAccounts(done notice) error {
	d := struct {
		Done     notice
		Accounts []wire.Account
		Tenants  wire.Tenants
	}{Done: done}
	for route, into := range map[string]any{accountsRoute: &d.Accounts, tenantsRoute: &d.Tenants} {
		if err := c.callAPI(http.MethodGet, route, nil, into); err != nil {
			return err
		}
	}
	return c.show("accounts", "Accounts", d)
}

// changeAccounts renames an account, hands over its content, or switches tenants on or off.
func changeAccounts(c *call) (err error) {
	form := c.form
	route := accountsRoute + "/" + url.PathEscape(form.Get("id"))
	switch {
	case form.Get("tenants") == "on", form.Get("tenants") == "off":
		wanted := wire.Tenants{On: form.Get("tenants") == "on"}
		err = c.callAPI(http.MethodPut, tenantsRoute, wanted, nil)
	case form.Get("id") == "":
		err = badRequest("the form names no account")
	case form.Has("to"):
		var given wire.Given
		err = c.callAPI(http.MethodPost, route+"/give", wire.GiveRequest{To: form.Get("to")}, &given)
		if err == nil {
			return c.showAccounts(notice{Text: "Handed over (" + given.Summary() + ")."})
		}
	default:
		wanted := wire.AccountRequest{Name: c.field("name")}
		err = c.callAPI(http.MethodPut, route, wanted, nil)
	}
	if err != nil {
		return err
	}
	return c.done(accountsRoot, "saved")
}
