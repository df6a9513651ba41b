package s3

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"

	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// accessBlock is the public access block of a bucket.
type accessBlock struct {
	XMLName           xml.Name `xml:"PublicAccessBlockConfiguration"`
	BlockPublicAcls   bool     `xml:"BlockPublicAcls"`   // refuses new public ACLs
	IgnorePublicAcls  bool     `xml:"IgnorePublicAcls"`  // public grants allow nothing
	BlockPublicPolicy bool     `xml:"BlockPublicPolicy"` // refuses a new public policy
	// RestrictPublicBuckets keeps a public policy from allowing other accounts or IPFS anything.
	RestrictPublicBuckets bool `xml:"RestrictPublicBuckets"`
}

// accessBlockOf returns the public access block of a bucket. An unreadable one blocks everything.
func accessBlockOf(s buckets.Settings) (block accessBlock) {
	stored := s.Documents[docAccessBlock]
	if stored != "" && xml.Unmarshal([]byte(stored), &block) != nil {
		return accessBlock{BlockPublicAcls: true, IgnorePublicAcls: true, BlockPublicPolicy: true,
			RestrictPublicBuckets: true}
	}
	return block
}

// KeepAccessBlock implements buckets.Documents. Saved grants and a saved policy do not come back if
// a newer block would refuse them.
func (Documents) KeepAccessBlock(saved *buckets.Settings, now buckets.Settings) {
	a, b := accessBlockOf(*saved), accessBlockOf(now)
	both := accessBlock{BlockPublicAcls: a.BlockPublicAcls || b.BlockPublicAcls,
		IgnorePublicAcls:      a.IgnorePublicAcls || b.IgnorePublicAcls,
		BlockPublicPolicy:     a.BlockPublicPolicy || b.BlockPublicPolicy,
		RestrictPublicBuckets: a.RestrictPublicBuckets || b.RestrictPublicBuckets}
	document, _ := xml.Marshal(both) // never fails for booleans
	saved.Documents[docAccessBlock] = string(document)
	saved.Restricted = saved.Restricted || now.Restricted
	if b.BlockPublicAcls && !a.BlockPublicAcls {
		saved.Documents[docGrants] = now.Documents[docGrants]
	}
	if policy := saved.Documents[docPolicy]; b.BlockPublicPolicy && !a.BlockPublicPolicy &&
		policy != "" && isPublicPolicy(policy) {
		saved.Documents[docPolicy] = now.Documents[docPolicy]
	}
}

func (c *call) accessBlock() customSetting {
	return customSetting{
		readAction:  auth.GetBucketPublicAccessBlockAction,
		writeAction: auth.PutBucketPublicAccessBlockAction,
		get: storedDocument(docAccessBlock, "NoSuchPublicAccessBlockConfiguration",
			"The bucket has no public access block."),
		put: c.putAccessBlock,
		remove: func(b *buckets.Bucket) error {
			return b.Change(c.ctx, func(s *buckets.Settings) error {
				s.Documents[docAccessBlock], s.Restricted = "", false
				return nil
			})
		},
	}
}

// putAccessBlock stores a public access block. Everybody can read a bucket on IPFS, so
// RestrictPublicBuckets also makes it private, which needs an empty bucket.
func (c *call) putAccessBlock(b *buckets.Bucket, document []byte) error {
	known := schema{"": "BlockPublicAcls IgnorePublicAcls BlockPublicPolicy RestrictPublicBuckets"}
	if err := known.check(document); err != nil {
		return err
	}
	var block accessBlock
	if err := xml.Unmarshal(document, &block); err != nil {
		return s3err.GetAPIError(s3err.ErrMalformedXML)
	}
	if block.RestrictPublicBuckets && !b.IsPrivate() {
		err := c.authorize(b, "", auth.PutEncryptionConfigurationAction, auth.PermissionFullControl)
		if err != nil {
			return err
		}
	}
	complete, err := xml.Marshal(block)
	if err != nil {
		return fmt.Errorf("encode the public access block: %w", err)
	}
	return b.Change(c.ctx, func(s *buckets.Settings) error {
		s.Documents[docAccessBlock] = string(complete)
		s.Restricted = block.RestrictPublicBuckets
		if s.Restricted {
			s.Kind = buckets.Private
		}
		return nil
	})
}

func errBlocked(what, setting string) error {
	return refusal(http.StatusForbidden, "AccessDenied",
		"The bucket's public access block refuses a public %s, because it has %s.", what, setting)
}

func isPublicGrant(g auth.Grantee) bool { return g.Access == "all-users" }

// checkBlockedACL refuses the new ACL of a bucket if its public access block forbids that.
func checkBlockedACL(s buckets.Settings, acl []byte) error {
	parsed, err := auth.ParseACL(acl)
	if err != nil {
		return err
	}
	if accessBlockOf(s).BlockPublicAcls && slices.ContainsFunc(parsed.Grantees, isPublicGrant) {
		return errBlocked("ACL", "BlockPublicAcls")
	}
	return nil
}

// checkBlockedObjectACL is checkBlockedACL for the ACL that a request wants for an object.
func (c *call) checkBlockedObjectACL(b *buckets.Bucket) error {
	if accessBlockOf(b.Settings).BlockPublicAcls && c.wantedACL().public {
		return errBlocked("ACL", "BlockPublicAcls")
	}
	return nil
}

// isRestricted reports whether a public access block limits a bucket to its owner, despite its
// policy.
func isRestricted(b *buckets.Bucket) bool {
	return b.Restricted && b.Documents[docPolicy] != "" && isPublicPolicy(b.Documents[docPolicy])
}

// isPublicPolicy reports whether a policy allows something to everybody, under any conditions. An
// unreadable policy counts as public.
func isPublicPolicy(policy string) bool {
	parsed, err := auth.ParsePolicyDocument([]byte(policy))
	return err != nil || slices.ContainsFunc(parsed.Statement, func(s auth.BucketPolicyItem) bool {
		return isForAll(s) && s.Effect == auth.BucketPolicyAccessTypeAllow
	})
}
