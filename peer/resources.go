package peer

import (
	"context"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/peer/shared/files"
	"github.com/underlay/underlay/peer/shared/keys"
)

// registerResources registers the built-in resources besides the pins: file trees and IPNS keys.
func (p *Peer) registerResources(context.Context) error {
	if err := p.pinset.Resources.Register(fileTrees{p.files}); err != nil {
		return err
	}
	return p.pinset.Resources.Register(privateKeys{p.keys})
}

// HandOver gives all resources of an account to another one, and returns the number of resources of
// each kind. The operator's account is "". The caller's account, taken from ctx, must have no
// quota.
func (p *Peer) HandOver(ctx context.Context, from string,
	to authz.Owner) (map[string]int, error) {
	counts := make(map[string]int)
	for _, r := range p.pinset.Resources.All() {
		n, err := r.HandOver(ctx, from, to)
		if err != nil {
			return nil, fmt.Errorf("hand over the %s of %s: %w; repeat the request to move the rest",
				r.Kind().Name, api.AccountNames(p.consensus.AccountName).Of(from), err)
		}
		counts[r.Kind().Name] = n
	}
	return counts, nil
}

// AccountUsage returns the pins and bytes of the accounts, see [pins.Pinset.Usage].
func (p *Peer) AccountUsage(ctx context.Context) (map[string]*api.AccountUsage, error) {
	return p.pinset.Usage(ctx,
		func(ctx context.Context, member peer.ID, cids []clusterapi.Cid) ([]uint64, error) {
			ctx, stop := link.UntilSilent(ctx, member, p.members.Contacts.Alive)
			defer stop()
			return p.moverEnv.PinSizes(ctx, member, cids, false)
		})
}

// fileTrees are the trees of `ipfs files`. Every storing member keeps them, although they have no
// claims on pins.
type fileTrees struct{ *files.Files }

func (fileTrees) Kind() pins.Kind { return pins.Kind{Name: "files", Singular: "a file tree"} }

func (fileTrees) Needs(context.Context, pinset.Claim) error { return nil }

func (t fileTrees) Roots(ctx context.Context, f func(pins.Root) error) error {
	return t.EachTree(ctx, func(account string, root cid.Cid) error {
		return f(pins.Root{Cid: clusterapi.NewCid(root), Account: account, Name: "files"})
	})
}

// RestoreRules implements restore.RuleProvider. The returned rules do not affect the restore. They
// only make the report of a dry run count the file trees.
func (fileTrees) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	return restore.DescribeOnly(func(string, []byte) (kind, name string) { return "file trees", "" },
		space.Files), nil
}

// privateKeys makes the keys of IPNS names a kind of resource. A key has no claims on pins.
type privateKeys struct{ *keys.Keys }

func (privateKeys) Kind() pins.Kind { return pins.Kind{Name: "keys", Singular: "a key"} }

func (privateKeys) Needs(context.Context, pinset.Claim) error { return nil }

func (privateKeys) Roots(context.Context, func(pins.Root) error) error { return nil }

func (k privateKeys) HandOver(ctx context.Context, from string, to authz.Owner) (int, error) {
	return k.HandOverAll(ctx, from, to)
}
