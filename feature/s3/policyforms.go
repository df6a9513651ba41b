package s3

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"
)

// versitygw refuses some usual forms of a policy. The stored policy says the same in a form that
// versitygw evaluates.

// docPolicyText is the policy as its author wrote it, if the stored one differs.
const docPolicyText = "policy-text"

// rewriter returns the replacements for one value of an element, such as Action.
type rewriter func(element, value string) []string

// rewritePolicy returns a policy with a list of statements, and with replaced actions and
// resources. It fails for unknown and repeated elements, which it would drop.
func rewritePolicy(policy []byte, replace rewriter) ([]byte, error) {
	if err := eachStatement(policy, checkElements); err != nil {
		return nil, err
	}
	top, _ := parseObject(policy) // checked above, as are the statements
	out := struct {
		Version   json.RawMessage  `json:"Version,omitempty"`
		Id        json.RawMessage  `json:"Id,omitempty"`
		Statement []map[string]any `json:"Statement"`
	}{Version: top.get("Version"), Id: top.get("Id"), Statement: []map[string]any{}}
	for _, statement := range listOf(top.get("Statement")) {
		elements, _ := parseObject(statement)
		rewritten := make(map[string]any)
		for _, e := range elements {
			rewritten[e.name] = e.value
			if strings.EqualFold(e.name, "Action") || strings.EqualFold(e.name, "Resource") {
				values := []string{}
				for _, value := range listOf(e.value) {
					values = append(values, replace(strings.ToLower(e.name), textOf(value))...)
				}
				rewritten[e.name] = values
			}
		}
		out.Statement = append(out.Statement, rewritten)
	}
	return json.Marshal(out)
}

// expandWildcard replaces a bare "*".
func expandWildcard(element, value string) []string {
	switch {
	case value != "*":
		return []string{value}
	case element == "action":
		return []string{string(auth.AllActions)}
	}
	return []string{auth.ResourceArnPrefix + "*"}
}

// forValidation replaces a resource whose wildcards match the name of a bucket with the kinds of
// resource that it covers there. versitygw evaluates such wildcards, but does not accept them.
func forValidation(bucket string) rewriter {
	return func(element, value string) []string {
		pattern, isARN := strings.CutPrefix(value, auth.ResourceArnPrefix)
		name, _, hasKey := strings.Cut(pattern, "/")
		switch arn := auth.ResourceArnPrefix + bucket; {
		case element != "resource" || !isARN || !(auth.Resources{}).Match(name, bucket, nil):
			return []string{value}
		case hasKey:
			return []string{arn + "/*"}
		case strings.HasSuffix(name, "*"):
			return []string{arn, arn + "/*"}
		default:
			return []string{arn}
		}
	}
}

// retryPutPolicy amends versitygw's refusal of a policy, or returns nil. It names an
// unsupported element, and stores a policy that versitygw refuses only for its form or its size.
// versitygw has authorized the request.
func (c *call) retryPutPolicy() controllers.Controller {
	text, name := c.fast.Request.Body(), c.firstBucket.Name
	policy, err := rewritePolicy(text, expandWildcard)
	if errors.Is(err, errNotObject) {
		return nil
	} else if err != nil {
		return replyWith(nil, errPolicy(err))
	}
	return func(fiber.Ctx) (*controllers.Response, error) {
		out := &controllers.Response{MetaOpts: &controllers.MetaOptions{Status: http.StatusNoContent}}
		sample, err := rewritePolicy(policy, forValidation(name))
		if err != nil {
			return out, err
		}
		if err := c.validatePolicy(sample, name); err != nil {
			return out, err
		}
		return out, store{}.PutBucketPolicy(&c.fast, name, policy)
	}
}

// validatePolicy is versitygw's validation without its limit of 20 KiB.
func (c *call) validatePolicy(policy []byte, bucket string) error {
	err := auth.ValidatePolicyDocument(policy, bucket, c.iam())
	if !errors.Is(err, auth.ErrPolicyTooLarge) {
		return err
	}
	parsed, err := auth.ParsePolicyDocument(policy)
	if err != nil {
		return err
	}
	if err := parsed.Validate(bucket, c.iam()); err != nil {
		return errPolicy(err)
	}
	return nil
}

// writtenPolicy returns a bucket's policy as its author wrote it. A member of 0.3
// replaces and deletes a policy without its text.
func writtenPolicy(documents map[string]string) string {
	policy, err := rewritePolicy([]byte(documents[docPolicyText]), expandWildcard)
	if err == nil && string(policy) == documents[docPolicy] {
		return documents[docPolicyText]
	}
	return documents[docPolicy]
}
