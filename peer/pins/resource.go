package pins

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
)

// Resource is a kind of thing that accounts own, such as buckets. It is the contract between a
// feature and the core, which builds unpinning, hand-over, restore and export on it. The suite in
// test/contract checks each implementation.
//
// A resource's records are replicated values, which backups include. If a restore must not revert
// some of them, such as locks, the resource implements restore.RuleProvider too. Its methods act
// for the operator. HandOver must refuse a context without an owner, see authz.CheckOwner.
type Resource interface {
	Kind() Kind
	// Roots calls f for each reference from a record to content, in all accounts. It includes every
	// change that was acknowledged before the call, and fails if a record is unreadable.
	Roots(ctx context.Context, f func(Root) error) error
	// Needs returns an error with status 409 if an unpin must keep one of the resource's claims. The
	// error says why, and how to remove the claim. Needs returns nil if the claim may be removed, and
	// any other error if it cannot tell.
	Needs(ctx context.Context, c pinset.Claim) error
	// HandOver gives the records of an account to another account, and returns their number. The
	// operator's account is "". The core moves the records' claims afterwards. After an error, a
	// second call moves the rest.
	HandOver(ctx context.Context, from string, to authz.Owner) (int, error)
}

// UseFinder is a refusal of Resource.Needs that can name the records with the content. That search
// may be long, so only the unpin of a single CID runs it.
type UseFinder interface {
	error
	// FindUses returns the same refusal, with those records.
	FindUses(ctx context.Context) error
}

// OldDataRepairer is a Resource whose records an earlier release may have left inconsistent.
type OldDataRepairer interface {
	// RepairOldData runs before an upgrade is finished, perhaps on several peers at once. Its commits
	// must have no requirements.
	RepairOldData(ctx context.Context) error
}

// Kind describes a Resource.
type Kind struct {
	Name     string // the plural name of the resource, such as "buckets"
	Singular string // the singular for messages, such as "a bucket"
	// ClaimPrefix begins the owner name of each of the resource's claims, see authz.ClaimPrefix.
	// It is empty if the resource makes no claims. Only then may the resource keep content without a
	// claim.
	ClaimPrefix string
	// Counted means that the resource's claims are made with CommitUses or StoreAndClaim, and have one
	// use for each root. An exceeded quota never removes such a claim, and a restore repairs it.
	Counted bool
}

// Root is a reference from a record to content, which garbage collection must keep.
type Root struct {
	Cid     clusterapi.Cid
	Account string // the record's account; empty for the operator
	Owner   string // the claim's owner; empty if the content is kept without a claim
	Name    string // for display, like the name of a pin
}

// Registry lists the kinds of resources, and asks them about their claims and content. No two kinds
// share a name or a claim prefix. The list is fixed before the peer serves, so it needs no lock.
type Registry struct {
	state      *consensus.Consensus
	accounts   *AccountPins
	registered []Resource // in the order of registration
}

// Register adds a kind of resource. It must be called before Serve, and before any request.
func (reg *Registry) Register(r Resource) error {
	kind := r.Kind()
	switch {
	case kind.Name == "" || kind.Singular == "":
		return fmt.Errorf("the kind of the resource %T needs both Name and One", r)
	case kind.ClaimPrefix != "" && !authz.IsResource(kind.ClaimPrefix):
		return fmt.Errorf("the claims of %s would count as those of accounts; use "+
			"authz.ClaimPrefix(%q)", kind.Name, kind.Name)
	case kind.Counted && kind.ClaimPrefix == "":
		return fmt.Errorf("%s have counted claims, but no ClaimPrefix", kind.Name)
	}
	for _, other := range reg.All() {
		taken := other.Kind()
		if taken.Name == kind.Name || kind.ClaimPrefix != "" && taken.ClaimPrefix == kind.ClaimPrefix {
			return fmt.Errorf("%s have the name or the claims of %s", kind.Name, taken.Name)
		}
	}
	reg.registered = append(reg.registered, r)
	return nil
}

// All returns all kinds of resources in the order of a hand-over. That is the reverse order
// of registration, because a resource may build on an earlier one. The accounts' pins come last,
// because their hand-over also moves the claims of all other resources.
func (reg *Registry) All() []Resource {
	all := slices.Clone(reg.registered)
	slices.Reverse(all)
	return append(all, reg.accounts)
}

// KindOf returns the kind of the resource that owns a claim. It is zero for the claim of an
// account.
func (reg *Registry) KindOf(c pinset.Claim) Kind {
	if r := reg.resourceOf(c); r != nil {
		return r.Kind()
	}
	return Kind{}
}

// resourceOf returns the resource that owns a claim, or nil for the claim of an account.
func (reg *Registry) resourceOf(c pinset.Claim) Resource {
	if !authz.IsResource(c.Owner) {
		return nil
	}
	for _, r := range reg.registered {
		if prefix := r.Kind().ClaimPrefix; prefix != "" && strings.HasPrefix(c.Owner, prefix) {
			return r
		}
	}
	return unknownResource{}
}

// unknownResource owns the claims of a feature that only a later release has. No unpin removes
// them.
type unknownResource struct{ Resource }

func (unknownResource) Kind() Kind {
	return Kind{Singular: "a feature of a later release", Counted: true}
}

func (unknownResource) Needs(_ context.Context, c pinset.Claim) error {
	return httperr.With(http.StatusConflict, fmt.Errorf(
		"%s is pinned for %q, which only a later release knows; upgrade this peer", c.Pin.Cid, c.Owner))
}

// whyNeeded returns an error that says why a resource still needs its claim on a CID, or nil.
func (reg *Registry) whyNeeded(ctx context.Context, on clusterapi.Cid, c pinset.Claim) error {
	r := reg.resourceOf(c)
	if r == nil {
		return nil
	}
	c.Pin.Cid = on
	return r.Needs(consensus.WithStale(authz.AsOperator(ctx)), c)
}

// Confidential is a Resource with records whose keys and data must both be unreadable without the
// cluster's secret.
type Confidential interface {
	// Confidential reports whether the record under a key is confidential. Backups encrypt such
	// records.
	Confidential(ctx context.Context, key string) (bool, error)
	// BeginGC is called before all members collect garbage. The returned function is called only if
	// every collection succeeds.
	BeginGC(ctx context.Context) (done func() error, err error)
}

// eachConfidential calls f for each resource that implements Confidential, until f fails.
func (reg *Registry) eachConfidential(f func(Confidential) error) error {
	for _, r := range reg.registered {
		if c, ok := r.(Confidential); ok {
			if err := f(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// IsConfidential reports whether any resource has a confidential record under a key.
func (reg *Registry) IsConfidential(ctx context.Context, key string) (is bool, err error) {
	err = reg.eachConfidential(func(c Confidential) error {
		says, err := c.Confidential(ctx, key)
		is = is || says
		return err
	})
	return is, err
}

// BeginGC tells all resources that all members are about to collect garbage. The caller calls
// done if they all succeed.
func (reg *Registry) BeginGC(ctx context.Context) (done func() error, err error) {
	var all []func() error
	err = reg.eachConfidential(func(c Confidential) error {
		one, err := c.BeginGC(authz.AsOperator(ctx))
		all = append(all, one)
		return err
	})
	if err != nil {
		return nil, err
	}
	return func() error {
		for _, one := range all {
			if err := one(); err != nil {
				return err
			}
		}
		return nil
	}, nil
}

// GCRoot describes one root that garbage collection keeps. If Err is set, it reports a failure
// instead.
type GCRoot struct {
	Cid    clusterapi.Cid
	Direct bool   // only the block of Cid is kept, and no block below it
	Name   string // for display; never the name of a private object
	Pinned bool   // the content is kept by a pin, and not by a resource without claims
	// Err reports unreadable records of a resource, so the list may be missing their content. Name is
	// then the kind of that resource, and Cid is undefined.
	Err error
}

// EachGCRoot lists everything that garbage collection keeps, from one read snapshot. It calls f
// once for each pin, ordered by the bytes of their CIDs, and then for the roots of resources
// without claims. These roots may repeat a CID. Unreadable records do not end the list, see
// GCRoot.Err.
//
// A collection also spares the blocks of running uploads, which the list leaves out.
func (reg *Registry) EachGCRoot(ctx context.Context, f func(GCRoot) error) error {
	return reg.state.InReadSnapshot(ctx, func(ctx context.Context) error {
		err := EachEntry(ctx, reg.state, func(e pinset.Entry) error {
			return f(GCRoot{Cid: e.Cid, Direct: e.Pin.MaxDepth == 0, Name: e.Pin.Name, Pinned: true})
		})
		for _, r := range reg.registered {
			if err == nil && r.Kind().ClaimPrefix == "" {
				err = reg.eachUnclaimed(ctx, r, f)
			}
		}
		return err
	})
}

// eachUnclaimed calls f for the roots of one resource that keeps content without claims.
func (reg *Registry) eachUnclaimed(ctx context.Context, r Resource, f func(GCRoot) error) error {
	kind := r.Kind().Name
	var stopped error
	unread := r.Roots(ctx, func(root Root) error {
		name := cmp.Or(root.Name, kind)
		if root.Account != "" {
			name += " of " + reg.state.AccountName(root.Account)
		}
		stopped = f(GCRoot{Cid: root.Cid, Name: name})
		return stopped
	})
	if stopped != nil || unread == nil {
		return stopped
	}
	// If the whole state is unreadable, fail instead of reporting the resource's records as damaged.
	if _, err := reg.state.Len(ctx); err != nil || ctx.Err() != nil {
		return fmt.Errorf("list the %s: %w", kind, cmp.Or(ctx.Err(), err))
	}
	return f(GCRoot{Name: kind, Err: unread})
}
