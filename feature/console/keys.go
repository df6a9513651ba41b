package console

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/access"
)

const (
	// keysRoot is the path of the page of S3 keys.
	keysRoot = adminRoot + "/keys"
	// keysRoute is the route of S3 keys in the credentials API.
	keysRoute = "/access/s3keys"
)

// keyPages has the pages that list, create and revoke S3 keys.
type keyPages struct{ buckets *buckets.Store }

func (pg *keyPages) routes() []route {
	page := withLeader(func(c *call) error { return showKeys(c, nil) })
	return []route{
		{"GET", keysRoot, page},
		{"POST", keysRoot, withForm(pg.createKey).orShow(page)},
		{"POST", keysRoot + "/revoke", withForm(revokeKey).orShow(page)},
	}
}

// keysData is the input of the template for the page of S3 keys.
type keysData struct {
	Done    notice
	Keys    []keyRow
	Rights  []option
	New     *api.S3Key // a key that was just created; its secret is never shown again
	Snippet string     // environment variables for using the new key
	// NoBuckets is set if the new key has a new account, and may not create buckets.
	NoBuckets bool
}

type keyRow struct {
	api.Grant
	Owner, Can string
}

// keyScopeOptions lists the choices of permissions for an S3 key.
func keyScopeOptions() []option {
	return []option{
		{"buckets", "manage buckets and objects"},
		{"objects", "read, write and delete objects"},
		{"keep", "read and write objects, but not delete or overwrite them"},
		{"read", "only read"},
	}
}

// keyRightsText describes the permissions of an S3 key in words.
func keyRightsText(key api.Grant) string {
	scopes, _ := access.ParseScopes(key.Scopes) // stored scopes are always valid
	switch {
	case !scopes.Allows(access.Pin):
		return "only read"
	case key.NoDelete:
		return "read and write objects, but not delete or overwrite them"
	case key.ObjectsOnly:
		return "read, write and delete objects"
	case scopes.Allows(access.Admin):
		return "manage the buckets and objects of all accounts"
	case !key.CreatesBuckets():
		return "manage existing buckets and their objects"
	}
	return "manage buckets and objects"
}

func showKeys(c *call, created *api.S3Key) error {
	var all []api.Grant
	if err := c.callAPI(http.MethodGet, keysRoute, nil, &all); err != nil {
		return err
	}
	d := keysData{Done: noticeOf(c.r), Rights: keyScopeOptions(), New: created}
	for _, key := range all {
		d.Keys = append(d.Keys, keyRow{key, c.Who(key.Account), keyRightsText(key)})
	}
	if created != nil {
		d.Snippet = keySnippet(c.r, *created)
		d.NoBuckets = c.field("for") == "" && created.Bucket == "" && !created.CreatesBuckets()
	}
	return c.show("keys", "S3 keys", d)
}

// keySnippet returns the environment variables with which S3 clients use a key. They always name an
// endpoint, because clients would otherwise send their data to Amazon.
func keySnippet(r *http.Request, key api.S3Key) string {
	endpoint := "http://127.0.0.1:9098"
	if at, err := url.Parse(key.Endpoint); err == nil && at.Host != "" {
		if net.ParseIP(at.Hostname()).IsUnspecified() {
			// Use the URL scheme of the console's request, because a load balancer may add TLS.
			at.Scheme = access.Scheme(r)
			at.Host = net.JoinHostPort((&url.URL{Host: r.Host}).Hostname(), at.Port())
		}
		endpoint = at.String()
	}
	return fmt.Sprintf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n"+
		"export AWS_ENDPOINT_URL_S3=%s\nexport AWS_REGION=%s AWS_DEFAULT_REGION=%[4]s", key.ID,
		key.Secret, endpoint, key.Region)
}

func (pg *keyPages) createKey(c *call) error {
	common, err := grantRequest(c)
	if err != nil {
		return err
	}
	wanted := api.S3KeyRequest{GrantRequest: common, Bucket: c.field("bucket")}
	switch c.form.Get("may") {
	case "buckets":
		wanted.Kind = c.form.Get("kind")
	case "objects":
		wanted.ObjectsOnly = new(true)
	case "keep":
		wanted.NoDelete = new(true)
	case "read":
		wanted.Scopes = []string{"read"}
	default:
		return badRequest("the form names no permission")
	}
	// By default, a key for one bucket belongs to that bucket's owner. Any other key gets a new
	// account: in the user's, it could read and delete the user's buckets.
	if wanted.Bucket == "" && wanted.For == "" {
		wanted.ID, wanted.Secret = accounts.NewS3KeyPair()
	} else if wanted.For == "" {
		switch b, err := pg.buckets.OwnBucket(c.ctx, wanted.Bucket); {
		case err == nil:
			wanted.For = b.ToAPI().Account
		case !errors.Is(err, buckets.ErrNoBucket):
			return err
		}
	}
	var created api.S3Key
	if err := c.callAPI(http.MethodPost, keysRoute, wanted, &created); err != nil {
		return err
	}
	return showKeys(c, &created)
}

func revokeKey(c *call) error {
	route := keysRoute + "/" + url.PathEscape(c.form.Get("id"))
	if err := c.callAPI(http.MethodDelete, route, nil, nil); err != nil {
		return err
	}
	return c.redirectDone(keysRoot, "revoked")
}
