package s3

import (
	"context"
	"encoding/json"
	"errors"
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
	Effect, Principal string
	Action, Resource  any
}

// aboutAllActions returns a statement about all actions on a bucket and its objects.
func aboutAllActions(effect, who, bucket string) statement {
	arn := auth.ResourceArnPrefix + bucket
	return statement{effect, who, auth.AllActions, []string{arn, arn + "/*"}}
}

func policyOf(statements ...any) ([]byte, error) {
	return json.Marshal(map[string]any{"Statement": statements})
}

// statementsFor returns the statements of a bucket's policy that hold for a principal. A faulty
// policy, which only an earlier release can have stored, denies everything to all but the owner.
func statementsFor(b *buckets.Bucket, who string) (statements []any) {
	stored := b.Documents[docPolicy]
	if stored == "" {
		return nil
	}
	faulty := b.Fault(docPolicy) != nil
	all, err := statementsOf([]byte(stored))
	if err != nil || who != principal(b.Account) && (faulty || isRestricted(b)) {
		return []any{aboutAllActions("Deny", "*", b.Name)}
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
	denial := aboutAllActions("Deny", "*", bucket)
	s, err := membersOf(faulty)
	if err != nil || s.unique() != nil {
		return denial, true
	}
	if textOf(s.get("Effect")) == "Allow" {
		return statement{}, false
	}
	if s.only("Sid", "Effect", "Principal", "NotPrincipal", "Action", "Resource", "Condition") != nil {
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

// ownersPolicy returns the policy for the owner's requests. The library denies everything that a
// policy does not allow, so the owner gets a statement that allows everything.
func ownersPolicy(b *buckets.Bucket) ([]byte, error) {
	owner := principal(b.Account)
	return policyOf(append(statementsFor(b, owner), aboutAllActions("Allow", owner, b.Name))...)
}

// GetBucketPolicy returns the policy that the library evaluates. No stored statement applies to the
// owner's requests for the policy itself.
func (store) GetBucketPolicy(ctx context.Context, name string) ([]byte, error) {
	return withBucket(ctx, name, func(c *call, b *buckets.Bucket) ([]byte, error) {
		who := c.account().Access
		isOwner := who == principal(b.Account)
		bypasses := isOwner && c.r.Header.Get("X-Amz-Bypass-Governance-Retention") != ""
		if b.Documents[docPolicy] == "" && !bypasses {
			return nil, s3err.GetBucketErr(s3err.ErrNoSuchBucketPolicy, name)
		}
		if err := c.checkConditionKeys(); err != nil {
			return nil, err
		}
		switch {
		case c.formFields() != nil && !c.knowsFormKey: // mayUpload decides, for the form's key
			return policyOf(aboutAllActions("Allow", "*", name))
		case !isOwner && b.Fault(docPolicy) == nil && !isRestricted(b):
			return []byte(b.Documents[docPolicy]), nil
		case !isOwner:
			return policyOf(statementsFor(b, who)...)
		case c.isForPolicy():
			return policyOf(aboutAllActions("Allow", who, name))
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
	return changeSettings(ctx, name, func(s *buckets.Settings) error {
		s.Documents[docPolicy] = string(policy)
		if accessBlockOf(*s).BlockPublicPolicy && isPublicPolicy(string(policy)) {
			return errBlocked("policy", "BlockPublicPolicy")
		}
		return nil
	})
}

func (store) DeleteBucketPolicy(ctx context.Context, name string) error {
	return putDocument(ctx, name, docPolicy, "")
}

// reconsiderPolicy amends the refusal of a policy, or returns nil. It names an unsupported element,
// and stores a single statement as a list, which the library and earlier releases need.
func (c *call) reconsiderPolicy() controllers.Controller {
	policy := c.fast.Request.Body()
	if err := eachStatement(policy, checkElements); errors.Is(err, errNotObject) {
		return nil
	} else if err != nil {
		return replyWith(nil, errPolicy(err))
	}
	top, err := membersOf(policy)
	if err != nil {
		return nil
	}
	if _, err := membersOf(top.get("Statement")); err != nil { // it is a list already
		return nil
	}
	listed, err := json.Marshal(struct {
		Version, Id json.RawMessage `json:",omitempty"`
		Statement   []json.RawMessage
	}{top.get("Version"), top.get("Id"), listOf(top.get("Statement"))})
	if err != nil {
		return nil
	}
	c.fast.Request.SetBody(listed)
	return c.controllers.PutBucketPolicy
}
