package buckets

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// Parts are bounded, and those that no quota has counted free no quota for objects.
func TestPartsBesideMaxPins(t *testing.T) {
	t.Parallel()
	owner := authz.Owner{Name: "ann"}
	ctx, s := authz.WithOwner(t.Context(), owner), OpenStore(t)
	s.o.Owner = func(string) authz.Owner { return owner }
	s.extraPins = 2
	testkit.Must(t, s.Create(ctx, "parts", Settings{}))
	b, err := s.Bucket(ctx, "parts")
	testkit.Must(t, err)
	u, err := b.Begin(ctx, Object{Key: "film"}, "ann")
	testkit.Must(t, err)
	putPart := func(n int32) error {
		_, err := b.PutPart(ctx, u, n, FromReader(strings.NewReader(fmt.Sprint("part ", n))))
		return err
	}
	testkit.Must(t, putPart(1))

	owner.MaxPins = 1
	put(t, b, Object{Key: "a"}, "a")
	_, err = b.Put(ctx, Object{Key: "b"}, FromReader(strings.NewReader("b")), nil)
	if !errors.Is(err, consensus.ErrOverPins) {
		t.Errorf("a second object: got %v, want a full quota", err)
	}
	testkit.Must(t, putPart(2))
	testkit.Must(t, putPart(3))
	if err := putPart(4); !errors.Is(err, consensus.ErrOverPins) {
		t.Errorf("a part beyond the bound: got %v, want a full quota", err)
	}
	if used, err := s.o.State.Usage(ctx, "ann"); used.Pins != 1 || err != nil {
		t.Errorf("got %d pins, %v, want the object's", used.Pins, err)
	}
}
