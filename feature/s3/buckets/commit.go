package buckets

import (
	"context"
	"errors"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins"
)

// batch is the number of records that a bulk change commits together.
const batch = 250

// change collects the record operations and the claim updates of one commit.
type change struct {
	*Bucket
	payer authz.Owner
	uses  []records.Use
	ops   []pinset.Op
	err   error // set if a record has a damaged CID

	notesKind bool // true if the commit renews the bucket's rewrite note
	endsParts bool // true if the commit may release the parts of an upload
}

func (c *change) add(op pinset.Op) { c.ops = append(c.ops, op) }

// use adds u, a change of a claim's uses, to the commit, once for each CID of the content.
func (c *change) use(content Content, u records.Use) {
	for id, err := range content.cids() {
		if err != nil {
			c.err = errors.Join(c.err, err)
			continue
		}
		u.Cid = id
		c.uses = append(c.uses, u)
	}
}

// maxPinName is the longest name of a pin that kubo's clients accept.
const maxPinName = 255

// claim adds one use of content. The first use also sets the name of the pin.
func (c *change) claim(content Content, key string) {
	c.use(content, records.Use{Name: c.pinName(content, key)})
}

// claimSuccessor is claim for content that takes the place of other content which stays for now.
func (c *change) claimSuccessor(content Content, key string) {
	c.use(content, records.Use{Name: c.pinName(content, key), Supersedes: true})
}

// pinName names the pin of content. Other accounts may see it, so it never names a private
// object.
func (b *Bucket) pinName(content Content, key string) string {
	if content.IsPrivate() {
		return authz.PrivatePin + "s3://" + b.Name
	}
	name := "s3://" + b.Name + "/" + key
	return strings.ToValidUTF8(name[:min(len(name), maxPinName)], "")
}

func (c *change) release(content Content) { c.use(content, records.Use{Release: true}) }

// withOptions returns a copy of the bucket that commits its objects and parts with the given
// options.
func (b *Bucket) withOptions(o consensus.CommitOptions) *Bucket {
	copied := *b
	copied.options = o
	return &copied
}

// transact calls store, unless it is nil, to store blocks. It then commits the change that the
// callback decide fills in. The callback may be called several times.
func (b *Bucket) transact(ctx context.Context, store pins.Store,
	decide func(context.Context, *change) error) error {
	return b.s.o.Pins.StoreAndClaim(b.asOwner(ctx), b.options, authz.ForBucket+b.ID, store,
		func(ctx context.Context, payer authz.Owner) ([]records.Use, []pinset.Op, error) {
			c := &change{Bucket: b, payer: payer}
			if err := decide(ctx, c); err != nil {
				return nil, nil, err
			}
			if c.endsParts && payer.MaxPins > 0 {
				c.add(consensus.EndInterimOp(payer.Name))
			}
			return c.uses, c.ops, c.err
		})
}

// awaitHolders returns when enough peers hold content that the bucket has claimed.
func (b *Bucket) awaitHolders(ctx context.Context, content Content) error {
	claimed := func(context.Context, pins.Write, ipld.DAGService) (roots []clusterapi.Cid, _ error) {
		for root, err := range content.cids() {
			if err != nil {
				return nil, err
			}
			roots = append(roots, root)
		}
		return roots, nil
	}
	return b.transact(ctx, claimed, func(context.Context, *change) error { return nil })
}

// commit is like transact, but decide sees the bucket's latest settings, and the change takes
// effect only while the bucket exists with those settings. The account in them pays for it.
func (b *Bucket) commit(ctx context.Context, store pins.Store,
	decide func(context.Context, *change) error) error {
	var decided bool
	return b.transact(ctx, store, func(ctx context.Context, c *change) (err error) {
		// Only the first decision may precede a barrier.
		unconfirmed := b.mayLag && !decided
		decided = true
		c.Bucket, err = b.reload(ctx)
		if err != nil {
			return err
		}
		if err := pins.CheckPayer(c.payer, b.s.o.Owner(c.Account)); err != nil {
			return err
		}
		if err := decide(ctx, c); err != nil {
			return err
		}
		if len(c.ops) == 0 && unconfirmed {
			return errUnconfirmed
		}
		if len(c.ops) == 0 {
			return nil
		}
		if c.Site.On {
			c.add(b.note(siteNotes))
		}
		if c.Closing { // rewriting the record makes the announced removal fail
			c.Closing = false
			c.add(b.s.buckets.Set(c.record()))
		} else {
			c.add(b.s.buckets.Require(c.record()))
		}
		return nil
	})
}
