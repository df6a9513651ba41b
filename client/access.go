package client

import (
	"context"
	"strconv"

	"github.com/underlay/underlay/api"
)

// Credentials is a kind of credential: [Tokens], [Users] or [S3Keys].
type Credentials string

// Kinds of credentials. Tokens are identified by ID, users by name, S3 keys by their access key.
const (
	Tokens Credentials = "/access/tokens"
	Users  Credentials = "/access/users"
	S3Keys Credentials = "/access/s3keys"
)

// Grant creates a credential.
func (c *Client) Grant(ctx context.Context, kind Credentials, r GrantRequest) (Grant, error) {
	return call[Grant](ctx, c, route("POST "+string(kind)).withBody(r))
}

// CreateS3Key creates an S3 API key.
func (c *Client) CreateS3Key(ctx context.Context, r api.S3KeyRequest) (api.S3Key, error) {
	return call[api.S3Key](ctx, c, route("POST "+string(S3Keys)).withBody(r))
}

// Grants lists the credentials of a kind.
func (c *Client) Grants(ctx context.Context, kind Credentials) ([]Grant, error) {
	return call[[]Grant](ctx, c, route("GET "+string(kind)))
}

// Change updates a credential. Only the fields set in the request change.
func (c *Client) Change(ctx context.Context, kind Credentials, id string,
	r GrantRequest) (Grant, error) {
	return call[Grant](ctx, c, route("PUT "+string(kind)+"/{}", id).withBody(r))
}

// Revoke removes a credential. Removing the last one with the scope admin requires force.
func (c *Client) Revoke(ctx context.Context, kind Credentials, id string, force bool) error {
	return c.do(ctx, route("DELETE "+string(kind)+"/{}", id).flag("force", force))
}

// CreateGatewayKey creates a key of the public gateway. Only this result contains its secret.
func (c *Client) CreateGatewayKey(ctx context.Context, name string) (api.GatewayKey, error) {
	return call[api.GatewayKey](ctx, c,
		route("POST /access/gatewaykeys").withBody(api.GatewayKeyRequest{Name: name}))
}

// GatewayKeys lists the keys of the public gateway, without their secrets.
func (c *Client) GatewayKeys(ctx context.Context) ([]api.GatewayKey, error) {
	return call[[]api.GatewayKey](ctx, c, route("GET /access/gatewaykeys"))
}

// RevokeGatewayKey revokes the gateway key with a name on all peers.
func (c *Client) RevokeGatewayKey(ctx context.Context, name string) error {
	return c.do(ctx, route("DELETE /access/gatewaykeys/{}", name))
}

// Self returns the identity that the peer derives from the client's credentials.
func (c *Client) Self(ctx context.Context) (api.Self, error) {
	return call[api.Self](ctx, c, route("GET /access/self"))
}

// Accounts lists all accounts.
func (c *Client) Accounts(ctx context.Context) ([]api.Account, error) {
	return call[[]api.Account](ctx, c, route("GET /access/accounts"))
}

// AccountUsage lists the pins and bytes of all accounts, the largest first. The peer reads all pins
// for each call.
func (c *Client) AccountUsage(ctx context.Context) ([]api.AccountUsage, error) {
	return call[[]api.AccountUsage](ctx, c, route("GET /access/usage"))
}

// ChangeAccount updates the account with the given name or ID.
func (c *Client) ChangeAccount(ctx context.Context, account string,
	r api.AccountRequest) (api.Account, error) {
	return call[api.Account](ctx, c, route("PUT /access/accounts/{}", account).withBody(r))
}

// Give transfers everything an account owns to another. After an error, a retry moves the rest.
func (c *Client) Give(ctx context.Context, from, to string) (api.Given, error) {
	return call[api.Given](ctx, c,
		route("POST /access/accounts/{}/give", from).withBody(api.GiveRequest{To: to}))
}

// Tenants reports whether the cluster isolates its accounts.
func (c *Client) Tenants(ctx context.Context) (api.Tenants, error) {
	return call[api.Tenants](ctx, c, route("GET /access/tenants"))
}

// SetTenants changes whether the cluster isolates its accounts.
func (c *Client) SetTenants(ctx context.Context, on bool) (api.Tenants, error) {
	return call[api.Tenants](ctx, c, route("PUT /access/tenants").withBody(api.Tenants{On: on}))
}

// AuditLog returns the audit log entries matching a query, oldest first.
func (c *Client) AuditLog(ctx context.Context, q api.AuditQuery) ([]api.AuditEntry, error) {
	r := route("GET /audit").param("since", q.Since).flag("no-pins", q.NoPins)
	if q.Limit != 0 {
		r.param("limit", strconv.Itoa(q.Limit))
	}
	var all []api.AuditEntry
	err := stream(ctx, c, r, func(e api.AuditEntry) error {
		all = append(all, e)
		return nil
	})
	return all, err
}

// Directory lists the IDs and names of the accounts that the caller may know. It needs only the
// scope read.
func (c *Client) Directory(ctx context.Context) ([]api.AccountName, error) {
	return call[[]api.AccountName](ctx, c, route("GET /access/directory"))
}
