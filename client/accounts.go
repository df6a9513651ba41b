package client

import (
	"context"
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

const accountsRoute, tenantsRoute = "/access/accounts", "/access/tenants"

// Accounts lists all accounts.
func (c *Client) Accounts(ctx context.Context) ([]wire.Account, error) {
	var all []wire.Account
	return all, c.call(ctx, http.MethodGet, accountsRoute, nil, &all)
}

// ChangeAccount changes the account with a name or ID.
func (c *Client) ChangeAccount(ctx context.Context, account string,
	r wire.AccountRequest) (wire.Account, error) {
	var now wire.Account
	return now, c.callWith(ctx, http.MethodPut, accountsRoute+"/"+url.PathEscape(account), r, &now)
}

// Give hands all things of an account to another one. After an error a second call moves the rest.
func (c *Client) Give(ctx context.Context, from, to string) (wire.Given, error) {
	var given wire.Given
	return given, c.callWith(ctx, http.MethodPost, accountsRoute+"/"+url.PathEscape(from)+"/give",
		wire.GiveRequest{To: to}, &given)
}

// Tenants returns whether the cluster keeps its accounts apart.
func (c *Client) Tenants(ctx context.Context) (wire.Tenants, error) {
	var now wire.Tenants
	return now, c.call(ctx, http.MethodGet, tenantsRoute, nil, &now)
}

// SetTenants changes whether the cluster keeps its accounts apart.
func (c *Client) SetTenants(ctx context.Context, on bool) (wire.Tenants, error) {
	var now wire.Tenants
	return now, c.callWith(ctx, http.MethodPut, tenantsRoute, wire.Tenants{On: on}, &now)
}
