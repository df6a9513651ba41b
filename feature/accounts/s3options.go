package accounts

import (
	"cmp"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/proxy/access"
)

// strictVersion is the record version of an S3 key that creates private buckets or has ObjectsOnly.
// A member of a release before 0.4 would ignore these options. It cannot read this version, and so
// refuses the key.
const strictVersion = 2

// s3Options are the stored options of an S3 key, besides its scopes and its bucket.
type s3Options struct {
	Kind        string `json:"kind,omitempty"` // the kind of new buckets; empty: the default
	ObjectsOnly bool   `json:"objects_only,omitempty"`
	NoDelete    bool   `json:"no_delete,omitempty"`
}

// version returns the record version in which an S3 key with these options is stored.
func (t s3Options) version() int {
	if t.Kind == api.Private || t.ObjectsOnly {
		return strictVersion
	}
	return version
}

// String describes the S3 options for the audit log. It is empty or begins with a comma.
func (t s3Options) String() (text string) {
	if t.Kind != "" {
		text += ", new buckets " + t.Kind
	}
	if t.ObjectsOnly {
		text += ", objects only"
	}
	if t.NoDelete {
		text += ", no deletion"
	}
	return text
}

func decodeCredential(key string, data []byte) (credential, error) {
	c, err := records.JSON[credential](version).Decode(data)
	if err == nil || !strings.HasPrefix(key, s3Keys) {
		return c, err
	}
	if strict, err := records.JSON[credential](strictVersion).Decode(data); err == nil {
		return strict, nil
	}
	return credential{}, err
}

// createsBuckets reports whether an S3 key may create buckets.
func (c *credential) createsBuckets() bool {
	return c.Scopes.Allows(access.Add|access.Pin) && !c.ObjectsOnly
}

func hasS3Options(w api.GrantRequest) bool {
	return w.Kind != "" || w.ObjectsOnly != nil || w.NoDelete != nil
}

// applyS3Options copies the S3 options that a request sets. The scopes must be set first.
func (c *credential) applyS3Options(w api.GrantRequest) error {
	if !hasS3Options(w) {
		return nil
	}
	if w.NoDelete != nil {
		c.NoDelete = *w.NoDelete
	}
	// NoDelete implies ObjectsOnly, because the key could otherwise add a lifecycle rule that deletes
	// objects.
	c.ObjectsOnly = c.ObjectsOnly || c.NoDelete
	if w.ObjectsOnly != nil {
		c.ObjectsOnly = *w.ObjectsOnly
	}
	c.Kind = cmp.Or(w.Kind, c.Kind)
	switch {
	case !c.isS3():
		return invalid("kind, objects_only, no_delete: only an S3 key has them")
	case c.NoDelete && !c.ObjectsOnly:
		return invalid("objects_only: a key that may not delete needs it; turn no_delete off too")
	case w.Kind != "" && w.Kind != api.Private && w.Kind != api.OnIPFS:
		return invalid("kind: must be %s or %s", api.Private, api.OnIPFS)
	case w.Kind != "" && !c.createsBuckets():
		return invalid("kind: it is for new buckets, and this key cannot create any; leave it out")
	}
	return nil
}
