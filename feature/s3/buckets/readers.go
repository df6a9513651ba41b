package buckets

import (
	"fmt"

	wire "github.com/underlay/underlay/api"
)

// readers returns who can read the objects, the widest audience first. Everybody can still read a
// private bucket through IPFS while the argument shown reports a running change of kind, or old
// unencrypted blocks.
func (b *Bucket) readers(shown wire.Bucket) (all []wire.Readers, err error) {
	if b.Site.On {
		all = append(all, wire.Readers{Who: wire.ReadersEverybody, Through: wire.ThroughWebsite})
	}
	if !b.IsPrivate() || shown.Changing != nil || shown.Uncollected {
		all = append(all, wire.Readers{Who: wire.ReadersEverybody, Through: wire.ThroughIPFS})
	}
	allowed, err := b.s.o.Documents.Readers(b)
	if err != nil {
		return nil, fmt.Errorf("read the policy and the ACL of bucket %s: %w", b.Name, err)
	}
	return append(append(all, allowed...), wire.Readers{Who: wire.ReadersOwner}), nil
}
