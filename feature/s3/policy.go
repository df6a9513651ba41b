package s3

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// malformedPolicy is the error code of a refused policy.
const malformedPolicy = "MalformedPolicy"

// statement is a statement that the peer adds to a policy.
type statement struct {
	Effect    string `json:"Effect"`
	Principal string `json:"Principal"`
	Action    any    `json:"Action"`
	Resource  any    `json:"Resource"`
}

// allActionsStatement returns a statement about all actions on a bucket and its objects.
func allActionsStatement(effect, who, bucket string) statement {
	arn := auth.ResourceArnPrefix + bucket
	return statement{effect, who, auth.AllActions, []string{arn, arn + "/*"}}
}

func policyOf(statements ...any) ([]byte, error) {
	return json.Marshal(map[string]any{"Statement": statements})
}

// statementsFor returns the statements of a bucket's policy that hold for a principal. A faulty
// policy, which only release 0.3 can have stored, denies everything to all but the owner.
func statementsFor(b *buckets.Bucket, who string) (statements []any) {
	stored := b.Documents[docPolicy]
	if stored == "" {
		return nil
	}
	faulty := b.Fault(docPolicy) != nil
	all, err := statementsOf([]byte(stored))
	if err != nil || who != principal(b.Account) && (faulty || isRestricted(b)) {
		return []any{allActionsStatement("Deny", "*", b.Name)}
	}
	for _, s := range all {
		if !faulty || checkStatement(s) == nil {
			statements = append(statements, s)
		} else if denial, denies := widestDenial(s, b.Name); denies {
			statements = append(statements, denial)
		}
	}
	return statements
}

// widestDenial returns a denial of everything that a faulty statement may be meant to deny.
func widestDenial(faulty json.RawMessage, bucket string) (_ statement, denies bool) {
	denial := allActionsStatement("Deny", "*", bucket)
	s, err := parseObject(faulty)
	if err != nil || s.checkUnique() != nil {
		return denial, true
	}
	if textOf(s.get("Effect")) == "Allow" {
		return statement{}, false
	}
	if s.checkNames("Sid", "Effect", "Principal", "NotPrincipal", "Action", "Resource",
		"Condition") != nil {
		return denial, true
	}
	if action := s.get("Action"); action != nil {
		denial.Action = action
	}
	if resource := s.get("Resource"); resource != nil && checkLiterals(resource) == nil {
		denial.Resource = resource
	}
	return denial, true
}

// ownersPolicy returns the policy for the owner's requests. versitygw denies everything that a
// policy does not allow, so the owner gets a statement that allows everything.
func ownersPolicy(b *buckets.Bucket) ([]byte, error) {
	owner := principal(b.Account)
	return policyOf(append(statementsFor(b, owner), allActionsStatement("Allow", owner, b.Name))...)
}

// GetBucketPolicy returns the policy that versitygw evaluates. No stored statement applies to the
// owner's requests for the policy itself.
func (store) GetBucketPolicy(ctx context.Context, name string) ([]byte, error) {
	return withBucket(ctx, name, func(c *call, b *buckets.Bucket) ([]byte, error) {
		who := c.account().Access
		isOwner := who == principal(b.Account)
		bypasses := isOwner && c.r.Header.Get(bypassHeader) != ""
		granted, err := c.grantStatements(b)
		switch {
		case err != nil:
			return nil, err
		case b.Documents[docPolicy] == "" && granted != nil:
			return policyOf(granted...)
		case b.Documents[docPolicy] == "" && !bypasses:
			return nil, s3err.GetBucketErr(s3err.ErrNoSuchBucketPolicy, name)
		}
		if err := c.checkConditionKeys(); err != nil {
			return nil, err
		}
		switch {
		case granted != nil:
			return policyOf(append(statementsFor(b, who), granted...)...)
		case !isOwner && b.Fault(docPolicy) == nil && !isRestricted(b):
			return []byte(b.Documents[docPolicy]), nil
		case !isOwner:
			return policyOf(statementsFor(b, who)...)
		case c.isForPolicy():
			return policyOf(allActionsStatement("Allow", who, name))
		}
		return ownersPolicy(b)
	})
}

// isForPolicy reports whether the request reads, replaces or deletes a policy.
func (c *call) isForPolicy() bool {
	return c.Target(c.r) == "bucket" && strings.TrimSuffix(c.r.URL.RawQuery, "=") == "policy" &&
		slices.Contains([]string{http.MethodGet, http.MethodPut, http.MethodDelete}, c.r.Method)
}

func errPolicy(fault error) error {
	return refusal(http.StatusBadRequest, malformedPolicy, "The policy cannot be applied: %s.", fault)
}

func (store) PutBucketPolicy(ctx context.Context, name string, policy []byte) error {
	if err := checkPolicy(policy); err != nil {
		return errPolicy(err)
	}
	return storePolicy(ctx, name, string(policy), string(callOf(ctx).fast.Request.Body()))
}

func (store) DeleteBucketPolicy(ctx context.Context, name string) error {
	return storePolicy(ctx, name, "", "")
}

// storePolicy stores a policy, and its author's text if that differs.
func storePolicy(ctx context.Context, name, policy, text string) error {
	return changeSettings(ctx, name, func(s *buckets.Settings) error {
		s.Documents[docPolicy] = policy
		delete(s.Documents, docPolicyText)
		if text != policy {
			s.Documents[docPolicyText] = text
		}
		if policy != "" && accessBlockOf(*s).BlockPublicPolicy && isPublicPolicy(policy) {
			return errBlocked("policy", "BlockPublicPolicy")
		}
		return nil
	})
}

// showPolicy returns the controller that sends the bucket's policy.
func (c *call) showPolicy() controllers.Controller {
	if policy := writtenPolicy(c.firstBucket.Documents); policy != "" {
		return replyWith([]byte(policy), nil)
	}
	return replyWith(nil, s3err.GetBucketErr(s3err.ErrNoSuchBucketPolicy, c.firstBucket.Name))
}
