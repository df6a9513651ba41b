package s3

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/valyala/fasthttp"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/fault"
)

// Documents implements buckets.Documents. It works also while the S3 API is off.
type Documents struct {
	app     *fiber.App // versitygw reads the conditions of a request from one of its contexts
	proxies Proxies
}

// NewDocuments returns the interpreter of the buckets' documents.
func NewDocuments(proxies Proxies) Documents { return Documents{fiber.New(), proxies} }

// Check implements buckets.Documents.
func (Documents) Check(kind, document string) error {
	var effect string
	var err error
	switch kind {
	case docPolicy:
		effect, err = "its policy allows nothing", checkPolicy([]byte(document))
	case docCORS:
		effect, err = "its CORS rules allow nothing", checkCORS([]byte(document))
	case docLifecycle:
		effect = "its lifecycle rules expire nothing"
		_, err = parseRules([]byte(document))
	}
	if err == nil {
		return nil
	}
	if refused, ok := errors.AsType[s3err.S3Error](err); ok { // its Error method returns XML
		err = errors.New(strings.TrimSuffix(refused.BaseError().Description, "."))
	}
	return fmt.Errorf("%s (%w)", effect, err)
}

// Permission implements buckets.Documents. As in the S3 API, no policy binds an administrator.
func (d Documents) Permission(r *http.Request, b *buckets.Bucket) (buckets.Permission, error) {
	if b.Documents[docPolicy] == "" || !authz.OwnerOf(r.Context()).Confined {
		return func(buckets.AccessRequest) error { return nil }, nil
	}
	policy, err := ownersPolicy(b)
	if err != nil {
		return nil, fmt.Errorf("read the policy of bucket %s: %w", b.Name, err)
	}
	who := auth.Account{Access: principal(authz.OwnerOf(r.Context()).Name), Role: auth.RoleUser}
	return func(act buckets.AccessRequest) error {
		ctx := d.app.AcquireCtx(d.conditionsOf(r, act.List))
		defer d.app.ReleaseCtx(ctx)
		err := auth.VerifyAccess(ctx, fixedPolicy{policy: policy}, auth.AccessOptions{Acc: who,
			Bucket: b.Name, Object: act.Key, Actions: []auth.Action{auth.Action(act.Action)}})
		if _, denied := errors.AsType[s3err.S3Error](err); denied {
			return fault.Errorf(http.StatusForbidden, "the bucket's policy denies %s on s3://%s/%s; "+
				"change the policy first", act.Action, b.Name, act.Key)
		}
		return err
	}, nil
}

// conditionsOf returns a request with the values that the conditions of a policy can test.
func (d Documents) conditionsOf(r *http.Request, list buckets.Query) *fasthttp.RequestCtx {
	var fast fasthttp.RequestCtx
	fast.Init2(d.proxies.connOf(r), nil, true)
	fast.Request.Header.SetUserAgent(r.UserAgent())
	fast.Request.Header.SetReferer(r.Referer())
	fast.QueryArgs().Set("prefix", list.Prefix)
	fast.QueryArgs().Set("delimiter", list.Delimiter)
	if list.Limit > 0 {
		fast.QueryArgs().Set("max-keys", strconv.Itoa(list.Limit))
	}
	return &fast
}
