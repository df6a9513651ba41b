package buckets

import (
	"fmt"

	"github.com/underlay/underlay/api"
)

// readers returns who can read the objects, the widest audience first. Everybody can still read a
// private bucket through IPFS while the argument shown reports a running change of kind, or old
// unencrypted blocks.
func (b *Bucket) readers(shown api.Bucket) (all []api.Readers, err error) {
	if b.Site.On {
		all = append(all, api.Readers{Who: api.ReadersEverybody, Through: api.ThroughWebsite})
	}
	if !b.IsPrivate() || shown.Changing != nil || shown.Uncollected {
		all = append(all, api.Readers{Who: api.ReadersEverybody, Through: api.ThroughIPFS})
	}
	allowed, err := b.s.o.Documents.Readers(b)
	if err != nil {
		return nil, fmt.Errorf("read the policy and the ACL of bucket %s: %w", b.Name, err)
	}
	return append(append(all, allowed...), api.Readers{Who: api.ReadersOwner}), nil
}
