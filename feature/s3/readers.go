package s3

import (
	"maps"
	"slices"
	"strings"

	"github.com/versity/versitygw/auth"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/s3/buckets"
)

// allKeys is the pattern that matches every object of a bucket.
const allKeys = "*"

// readRules are the parts of a bucket's settings that let others than its owner read objects.
type readRules struct {
	bucket          *buckets.Bucket
	acl             auth.ACL
	allows, denials []auth.BucketPolicyItem // of the policy that is in effect for others
}

func readRulesOf(b *buckets.Bucket) (readRules, error) {
	acl, err := parsedACL(b)
	if err != nil {
		return readRules{}, err
	}
	rules := readRules{bucket: b, acl: acl}
	statements := statementsFor(b, "")
	if len(statements) == 0 {
		return rules, nil
	}
	document, err := policyOf(statements...)
	if err != nil {
		return readRules{}, err
	}
	policy, err := auth.ParsePolicyDocument(document)
	if err != nil {
		return readRules{}, err
	}
	for _, s := range policy.Statement {
		if s.Effect == auth.BucketPolicyAccessTypeAllow {
			rules.allows = append(rules.allows, s)
		} else {
			rules.denials = append(rules.denials, s)
		}
	}
	return rules, nil
}

// Readers implements buckets.Documents.
func (Documents) Readers(b *buckets.Bucket) ([]api.Readers, error) {
	rules, err := readRulesOf(b)
	if err != nil {
		return nil, err
	}
	var all []api.Readers
	if rules.acl.IsPublic(auth.PermissionRead) && !rules.denies(auth.GetObjectAction, allKeys) {
		all = append(all, api.Readers{Who: api.ReadersEverybody, Through: api.ThroughACL,
			Limited: rules.limits(api.ReadersEverybody)})
	}
	all = append(all, rules.byPolicy(api.ReadersEverybody)...)
	if rules.sharedByACL("") {
		all = append(all, api.Readers{Who: api.ReadersAccounts, Through: api.ThroughACL})
	}
	return append(all, rules.byPolicy(api.ReadersAccounts)...), nil
}

// sharedByACL reports whether the ACL lets an account read that is neither the owner nor except.
// For other accounts, a policy replaces the ACL.
func (r readRules) sharedByACL(except string) bool {
	return r.bucket.Documents[docPolicy] == "" &&
		slices.ContainsFunc(r.acl.Grantees, func(g auth.Grantee) bool {
			return g.Access != r.acl.Owner && g.Access != except && !isPublicGrant(g) &&
				(g.Permission == auth.PermissionRead || g.Permission == auth.PermissionFullControl)
		})
}

// byPolicy returns the entry for the keys that the policy opens to some readers, or none.
func (r readRules) byPolicy(who string) []api.Readers {
	keys, limited := make(map[string]bool), r.limits(who)
	for _, s := range r.allows {
		readers, action := r.readersOf(s)
		if readers != who {
			continue
		}
		for _, pattern := range keyPatterns(s.Resources, r.bucket.Name) {
			if !r.denies(action, pattern) {
				keys[pattern] = true
				limited = limited || hasCondition(s)
			}
		}
	}
	if len(keys) == 0 {
		return nil
	}
	if keys[allKeys] {
		keys = nil
	}
	return []api.Readers{{Who: who, Through: api.ThroughPolicy,
		Keys: slices.Sorted(maps.Keys(keys)), Limited: limited}}
}

// readersOf returns the readers that a statement is about, and their widest action. who is empty if
// the statement is not about reading, or only about the owner. Without a key, reading a version
// needs s3:GetObject too.
func (r readRules) readersOf(s auth.BucketPolicyItem) (who string, action auth.Action) {
	_, namesOwner := s.Principals[r.acl.Owner]
	switch latest := s.Actions.FindMatch(auth.GetObjectAction); {
	case namesOwner && len(s.Principals) == 1:
		return "", ""
	case latest && isForAll(s):
		return api.ReadersEverybody, auth.GetObjectAction
	case s.Actions.FindMatch(auth.GetObjectVersionAction):
		return api.ReadersAccounts, auth.GetObjectVersionAction
	case latest:
		return api.ReadersAccounts, auth.GetObjectAction
	}
	return "", ""
}

// limits reports whether the policy denies any reads to some readers.
func (r readRules) limits(who string) bool {
	return slices.ContainsFunc(r.denials, func(s auth.BucketPolicyItem) bool {
		denied, _ := r.readersOf(s)
		return denied == who || denied == api.ReadersEverybody
	})
}

// denies reports whether the policy always denies an action to all, on all keys of a pattern.
func (r readRules) denies(action auth.Action, pattern string) bool {
	// Only a wildcard matches these stand-ins, and only * matches more bytes than a key can have.
	const one, longestKey = "\x00", 1024
	sample := strings.NewReplacer("*", strings.Repeat(one, longestKey+1), "?", one).Replace(pattern)
	return r.alwaysApplies(r.denials, action, sample)
}

// alwaysApplies reports whether a statement without conditions covers everybody's action on a key.
func (r readRules) alwaysApplies(some []auth.BucketPolicyItem, action auth.Action,
	key string) bool {
	return slices.ContainsFunc(some, func(s auth.BucketPolicyItem) bool {
		return isForAll(s) && !hasCondition(s) && s.Actions.FindMatch(action) &&
			s.Resources.FindMatch(r.bucket.Name+"/"+key, nil)
	})
}

func isForAll(s auth.BucketPolicyItem) bool {
	_, all := s.Principals["*"]
	return all
}

func hasCondition(s auth.BucketPolicyItem) bool {
	operators, _ := parseObject(s.Condition) // none if it is absent or null
	return len(operators) > 0
}

// keyPatterns returns patterns for the keys that resources cover in a bucket. They err on the wide
// side, because a * in the place of the bucket's name may also match the beginning of a key.
func keyPatterns(resources auth.Resources, bucket string) (patterns []string) {
	for resource := range resources {
		name, key, hasKey := strings.Cut(resource, "/")
		start, _, isOpen := strings.Cut(name, "*")
		switch {
		case isOpen && resources.Match(start+"*", bucket, nil):
			patterns = append(patterns, "*"+strings.TrimLeft(key, "*"))
		case hasKey && key != "" && resources.Match(name, bucket, nil):
			patterns = append(patterns, key)
		}
	}
	return patterns
}
