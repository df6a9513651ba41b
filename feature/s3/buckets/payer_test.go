package buckets

import (
	"context"
	"errors"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// handOver is a bucket as a request has looked it up before its hand-over. It has an object, and an
// upload whose part has the same content.
type handOver struct {
	*Bucket
	t      *testing.T
	ctx    context.Context
	object Object
	upload Upload
	part   Part
	give   func()
}

func withQuota(id string) authz.Owner {
	return authz.Owner{Name: id, MaxPins: 10, MaxBytes: 1000}
}

// newHandOver prepares the hand-over of a bucket, alone or with its whole account.
func newHandOver(t *testing.T, s *Store, name string, wholeAccount bool) handOver {
	h := handOver{t: t, ctx: authz.AsOperator(t.Context())}
	testkit.Must(t, s.Create(authz.WithOwner(h.ctx, withQuota("giver "+name)), name, Settings{}))
	b, err := s.Bucket(h.ctx, name)
	testkit.Must(t, err)
	h.object = put(t, b, Object{Key: "old"}, "old "+name)
	h.upload, err = b.Begin(h.ctx, Object{Key: "upload"}, "")
	testkit.Must(t, err)
	h.part, err = b.PutPart(h.ctx, h.upload, 1, FromContent(h.object.Content))
	testkit.Must(t, err)
	h.Bucket = new(*b)
	h.give = func() {
		heir := withQuota("heir " + name)
		_, err := s.HandOver(h.ctx, h.Account, heir)
		testkit.Must(t, err)
		if wholeAccount {
			_, err = s.o.Pins.Accounts.HandOver(h.ctx, h.Account, heir)
		} else {
			err = s.o.Pins.Accounts.HandOverClaims(h.ctx, b.claimant(), heir, b.rootsDuringWrites)
		}
		testkit.Must(t, err)
	}
	return h
}

// body returns content whose bucket is handed over while it is stored.
func (h handOver) body(text string) Source {
	from := FromReader(strings.NewReader(text))
	return func(ctx context.Context, to Target) (Content, error) {
		h.give()
		return from(ctx, to)
	}
}

// expectHeirPays checks that all claims of the bucket count for the new owner alone.
func (h handOver) expectHeirPays() {
	entries, err := h.s.o.State.Entries(h.ctx, clusterapi.CidUndef, 999)
	testkit.Must(h.t, err)
	heir := "heir " + h.Name
	for _, entry := range entries {
		claim := entry.ClaimOf(h.claimant())
		if !claim.Pin.Defined() {
			continue
		}
		charges, err := h.s.o.State.Charges(h.ctx, entry.Cid)
		testkit.Must(h.t, err)
		if claim.Account != heir || len(charges) != 1 || charges[0].Account != heir {
			h.t.Errorf("%s belongs to %q, with the charges %+v", claim.Pin.Name, claim.Account, charges)
		}
	}
	for account, pays := range map[string]bool{h.Account: false, heir: true} {
		if used, err := h.s.o.State.Usage(h.ctx, account); err != nil || (used.Bytes > 0) != pays {
			h.t.Errorf("%s uses %+v, %v", account, used, err)
		}
	}
}

func errorOf(_ any, err error) error { return err }

func writesDuringHandOver() map[string]func(handOver) error {
	return map[string]func(handOver) error{
		"put": func(h handOver) error {
			return errorOf(h.Put(h.ctx, Object{Key: "new"}, h.body(h.Name), nil))
		},
		"overwrite": func(g handOver) error {
			return errorOf(g.Put(g.ctx, Object{Key: "old"}, g.body(g.Name), nil))
		},
		"part": func(g handOver) error { return errorOf(g.PutPart(g.ctx, g.upload, 2, g.body(g.Name))) },
		"copy": func(g handOver) error {
			g.give()
			return errorOf(g.Put(g.ctx, Object{Key: "new"}, FromContent(g.object.Content), nil))
		},
		"complete": func(g handOver) error {
			g.give()
			return errorOf(g.Complete(g.ctx, g.upload, []Part{g.part}, nil))
		},
		"abort":   func(g handOver) error { g.give(); return g.Abort(g.ctx, g.upload) },
		"delete":  func(g handOver) error { g.give(); return g.Delete(g.ctx, &Deletion{Key: "old"}) },
		"decided": func(g handOver) error { return errorOf(racedWrite(g.t, g.Bucket, g.give)) },
		"beyond-the-quota": func(g handOver) error {
			_, err := g.Put(g.ctx, Object{Key: "new"}, g.body(strings.Repeat("x", 999)), nil)
			if !errors.Is(err, consensus.ErrOverBytes) {
				g.t.Errorf("got %v, want a refusal by the heir's quota", err)
			}
			return nil
		},
	}
}

// A write that began before the hand-over of its bucket is charged to the new owner.
func TestWritesDuringHandOver(t *testing.T) {
	t.Parallel()
	s := OpenStore(t)
	s.o.Owner = withQuota
	for _, way := range []string{"bucket", "account"} {
		for name, write := range writesDuringHandOver() {
			t.Run(way+"-"+name, func(t *testing.T) {
				g := newHandOver(t, s, way+"-"+name, way == "account")
				testkit.Must(t, write(g))
				g.expectHeirPays()
			})
		}
	}
}
