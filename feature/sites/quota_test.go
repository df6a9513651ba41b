package sites_test

import (
	"context"
	"errors"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/parse"
)

// quotaRig is a peer on which each test has an account and content of its own.
type quotaRig struct {
	publisher
	name string
	cid  clusterapi.Cid // of a stored tree
	size uint64
}

func (p publisher) forTest(t *testing.T, name string) quotaRig {
	p = p.in(t)
	root, leaf := p.addTree(name)
	return quotaRig{p, name, clusterapi.NewCid(root.Cid()),
		uint64(len(root.RawData()) + len(leaf.RawData()))}
}

// within returns the context of the test's account, with a limit on its bytes; 0: no quota.
func (q quotaRig) within(bytes uint64) context.Context {
	return authz.WithOwner(q.admin, authz.Owner{Name: "token " + q.name, Confined: true,
		MaxBytes: bytes})
}

func (q quotaRig) pin(ctx context.Context, c clusterapi.Cid, mode clusterapi.PinMode) error {
	_, err := q.API().Pin(ctx, c, clusterapi.PinOptions{Mode: mode})
	return err
}

func (q quotaRig) publish(ctx context.Context, r api.NameRequest) error {
	_, err := q.sites.Change(ctx, parse.Label(q.name), r)
	return err
}

func (q quotaRig) update(ctx context.Context, from, to clusterapi.Cid) error {
	defer q.Node().Blockstore.PinLock(ctx).Unlock(ctx)
	_, err := q.Pinset().ForNode().Update(ctx, from.Cid, to.Cid, true)
	return err
}

// An account with a direct pin pays for the whole DAG once it claims that, also if others do.
func TestDeeperClaimCounts(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	for name, deepen := range map[string]func(quotaRig, context.Context) error{
		"pin": func(q quotaRig, ctx context.Context) error {
			return q.pin(ctx, q.cid, clusterapi.PinModeRecursive)
		},
		"publish": func(q quotaRig, ctx context.Context) error {
			return q.publish(ctx, api.NameRequest{Cid: q.cid.String()})
		},
		"update": func(q quotaRig, ctx context.Context) error {
			empty := clusterapi.NewCid(merkledag.NewRawNode(nil).Cid())
			q.check(q.Node().DAG.Add(ctx, merkledag.NewRawNode(nil)))
			q.check(q.pin(ctx, empty, clusterapi.PinModeRecursive))
			return q.update(ctx, empty, q.cid)
		},
	} {
		t.Run(name, func(t *testing.T) {
			q := p.forTest(t, name)
			q.check(q.pin(q.within(q.size-1), q.cid, clusterapi.PinModeDirect))
			q.check(q.pin(q.admin, q.cid, clusterapi.PinModeRecursive))
			if err := deepen(q, q.within(q.size-1)); !errors.Is(err, consensus.ErrOverBytes) {
				t.Errorf("without room: %v, want a refusal", err)
			}
			q.check(deepen(q, q.within(q.size)))
			if used, err := q.Replicated().Usage(q.admin, "token "+name); used.Bytes != q.size {
				t.Errorf("%d bytes count, %v, want %d", used.Bytes, err, q.size)
			}
		})
	}
}

// A quota of one byte refuses no change that removes or shrinks something.
func TestQuotaAllowsShrinking(t *testing.T) {
	t.Parallel()
	p := startPublisher(t)
	for name, shrink := range map[string]func(quotaRig) error{
		"unpin a version from before the quota": func(q quotaRig) error {
			q.check(q.publish(q.within(0), api.NameRequest{Cid: q.cid.String()}))
			q.check(q.pin(q.within(0), q.cid, clusterapi.PinModeRecursive))
			_, err := q.API().Unpin(q.within(1), q.cid)
			return err
		},
		"shorten a shared pin from before the quota": func(q quotaRig) error {
			q.check(q.pin(q.within(0), q.cid, clusterapi.PinModeRecursive))
			q.check(q.pin(q.admin, q.cid, clusterapi.PinModeRecursive))
			_, err := q.API().Pin(q.within(1), q.cid,
				clusterapi.PinOptions{ExpireAt: time.Now().Add(time.Hour)})
			return err
		},
		"remove one of two names from before the quota": func(q quotaRig) error {
			q.change(q.within(0), "twin", api.NameRequest{Cid: q.cid.String()})
			q.check(q.publish(q.within(0), api.NameRequest{Cid: q.cid.String()}))
			return q.sites.Remove(q.within(1), "twin")
		},
		"update to less": func(q quotaRig) error {
			less, _ := q.addTree("less")
			q.check(q.pin(q.within(q.size), q.cid, clusterapi.PinModeRecursive))
			more, _ := q.addTree(q.name + " and more")
			if err := q.update(q.within(1), q.cid, clusterapi.NewCid(more.Cid())); err == nil {
				return errors.New("an update to more is accepted")
			}
			return q.update(q.within(1), q.cid, clusterapi.NewCid(less.Cid()))
		},
		"publish less, and keep one version": func(q quotaRig) error {
			q.check(q.publish(q.within(q.size), api.NameRequest{Cid: q.cid.String(), Keep: new(1)}))
			return q.publish(q.within(1), api.NameRequest{Cid: q.content("less")})
		},
	} {
		t.Run(name, func(t *testing.T) {
			if err := shrink(p.forTest(t, name)); err != nil {
				t.Error(err)
			}
		})
	}
}
