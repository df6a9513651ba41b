package s3

import (
	"context"
	"net/http"
	"strings"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/request"
)

// settingNames are the parameters that say which setting a request changes. The audit log shows no
// others, because they may hold the signature of a presigned URL.
const settingNames = "acl cors encryption legal-hold lifecycle object-lock ownershipControls " +
	"policy publicAccessBlock retention tagging versioning website"

// auditContext returns a context whose changes are logged as the actions of an account. Package
// buckets describes them further.
func (c *call) auditContext(account, credential string) context.Context {
	if c.r.Method == http.MethodGet || c.r.Method == http.MethodHead {
		return c.ctx
	}
	action := &authz.Action{Source: accounts.SourceOf(c.r, credential), What: c.summary()}
	return authz.WithAction(authz.WithActor(c.ctx, account), action)
}

// summary returns the request in the form "PUT s3://photos?policy".
func (c *call) summary() string {
	place := strings.TrimPrefix(c.r.URL.Path, "/")
	if bucket, ok := c.hostBucket(c.r); ok {
		place = bucket + "/" + place
	}
	if c.Target(c.r) == "bucket" {
		place = strings.TrimSuffix(place, "/")
	}
	what := c.r.Method + " s3://" + place
	query := c.r.URL.Query()
	for name := range strings.FieldsSeq(settingNames) {
		if query.Has(name) {
			return what + "?" + name
		}
	}
	return what
}

// RedactKey takes the key of an object out of the log line and the span of a request, until the
// handler knows that its bucket has no private objects. domain is Options.Domain.
func RedactKey(r *http.Request, domain string) {
	request.SetPath(r.Context(), PathWithoutKey(r, domain))
}

// PathWithoutKey returns the path of a request for a log, without the key of its object.
func PathWithoutKey(r *http.Request, domain string) string {
	h := Handler{o: HandlerOptions{Domain: domain}}
	if h.Target(r) != "object" {
		return r.URL.Path
	}
	bucket, inHost := h.hostBucket(r)
	if !inHost {
		bucket, _, _ = strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	}
	return "/" + bucket + "/"
}

// logKeyUnlessPrivate decides whether the logs have the key of the request's object.
func (c *call) logKeyUnlessPrivate(b *buckets.Bucket) {
	if !b.HadPrivate && c.r.Header.Get(encryptionHeader) == "" {
		request.SetPath(c.ctx, c.r.URL.Path)
	} else if action := authz.ActionOf(c.ctx); action != nil && c.Target(c.r) == "object" {
		action.What = c.r.Method + " s3://" + b.Name + "/"
	}
}
