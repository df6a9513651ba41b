package console

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/underlay/underlay/api"
)

// accountsRoot is the path of the page with all accounts.
const accountsRoot = adminRoot + "/accounts"

// Routes of the accounts API.
const (
	accountsRoute  = "/access/accounts"
	directoryRoute = "/access/directory"
	tenantsRoute   = "/access/tenants"
	usageRoute     = "/access/usage"
)

// accountRoutes returns the routes of the area Accounts, which needs only the credentials API.
func accountRoutes() []route {
	page := withLeader(accountsPage)
	return []route{
		{"GET", accountsRoot, page},
		{"POST", accountsRoot, withForm(changeAccounts).orShow(page)},
		{"GET", adminRoot + "/usage", withLeader(usagePage)},
	}
}

// Names returns the function that maps account IDs to names, for templates.
func (c *call) Names() api.AccountNames { return c.accountName }

// Who returns the display name of an account. The operator's is its ID, as in the tables and flags
// of the command line.
func (c *call) Who(account string) string {
	if account == "" || account == api.OperatorID {
		return api.OperatorID
	}
	return c.accountName(account)
}

// authorText makes a result of api.AccountNames.Author name the operator's account as Who does.
func authorText(author string) string {
	if author == api.OperatorName {
		return api.OperatorID
	}
	return strings.Replace(author, "("+api.OperatorName+")", "("+api.OperatorID+")", 1)
}

// AccountChoices returns the accounts visible to the user, as the options of a form field. Accounts
// with the same name also show their IDs.
func (c *call) AccountChoices() (choices []option, err error) {
	var all []api.AccountName
	if err := c.callAPI(http.MethodGet, directoryRoute, nil, &all); err != nil {
		return nil, err
	}
	uses := make(map[string]int)
	for _, a := range all {
		uses[c.Who(a.ID)]++
	}
	for _, a := range all {
		title := c.Who(a.ID)
		if uses[title] > 1 {
			title += " (" + a.ID + ")"
		}
		choices = append(choices, option{a.ID, title})
	}
	return choices, nil
}

// checkChosen refuses a form in which the user has selected no account.
func checkChosen(account string) error {
	if account == "" {
		return badRequest("choose an account")
	}
	return nil
}

func accountsPage(c *call) error { return showAccounts(c, noticeOf(c.r)) }

func showAccounts(c *call, done notice) error {
	d := struct {
		Done     notice
		Accounts []api.Account
		Tenants  api.Tenants
	}{Done: done}
	for route, into := range map[string]any{accountsRoute: &d.Accounts, tenantsRoute: &d.Tenants} {
		if err := c.callAPI(http.MethodGet, route, nil, into); err != nil {
			return err
		}
	}
	return c.show("accounts", "Accounts", d)
}

// usagePage shows the content of each account. It is a page of its own, because it reads all pins.
func usagePage(c *call) error {
	var all []api.AccountUsage
	if err := c.callAPI(http.MethodGet, usageRoute, nil, &all); err != nil {
		return err
	}
	return c.show("usage", "Usage", all)
}

// changeAccounts renames an account, hands its content over to another account, or switches the
// cluster's tenant mode on or off.
func changeAccounts(c *call) (err error) {
	form := c.form
	route := accountsRoute + "/" + url.PathEscape(form.Get("id"))
	switch {
	case form.Get("tenants") == "on", form.Get("tenants") == "off":
		wanted := api.Tenants{On: form.Get("tenants") == "on"}
		err = c.callAPI(http.MethodPut, tenantsRoute, wanted, nil)
	case form.Get("id") == "":
		err = badRequest("the form names no account")
	case form.Has("to"):
		var given api.Given
		err = c.callAPI(http.MethodPost, route+"/give", api.GiveRequest{To: form.Get("to")}, &given)
		if err == nil {
			return showAccounts(c, notice{Text: "Handed over (" + given.Summary() + ")."})
		}
	default:
		wanted := api.AccountRequest{Name: c.field("name")}
		err = c.callAPI(http.MethodPut, route, wanted, nil)
	}
	if err != nil {
		return err
	}
	return c.redirectDone(accountsRoot, "saved")
}
