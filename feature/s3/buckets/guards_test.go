package buckets

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

// allFaulty finds a fault in every document. The real checks import this package.
type allFaulty struct{ Documents }

func (allFaulty) Check(string, string) error { return errors.New("it is faulty") }

func TestGuards(t *testing.T) {
	t.Parallel()
	s := OpenStore(t)
	s.o.Documents = allFaulty{}
	t.Run("faulty rules expire nothing", func(t *testing.T) {
		b := s.Make(t, "faulty", Settings{Rules: []Rule{{Date: time.Unix(0, 0)}},
			Documents: map[string]string{Lifecycle: "rules"}})
		put(t, b, Object{Key: "key"}, "content")
		testkit.Must(t, b.expire(authz.AsOperator(t.Context())))
		_, err := b.Get(authz.AsOperator(t.Context()), "key", "")
		testkit.Must(t, err)
	})
	t.Run("an unreadable bucket is not absent", func(t *testing.T) {
		testkit.Must(t, records.Commit(authz.AsOperator(t.Context()), s.o.State,
			pinset.SetValueOp(s.buckets.Prefix+"later", []byte(`{"version":2}`))))
		if _, err := s.Bucket(authz.AsOperator(t.Context()), "later"); err == nil || errors.Is(err,
			ErrNoBucket) {
			t.Errorf("got %v, want the fault of the record", err)
		}
		names, err := s.Faulty(authz.AsOperator(t.Context()))
		if testkit.Must(t, err); !slices.Equal(names, []string{"faulty", "later"}) {
			t.Errorf("got the faulty buckets %q", names)
		}
	})
}

// Faulty runs for each scrape. It must follow changes, and decode only the changed records.
func TestFaultyIsCached(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	s.o.Documents = allFaulty{}
	b := s.Make(t, "changing", Settings{})
	s.Make(t, "sound", Settings{})
	decoded, decode := 0, s.buckets.Codec.Decode
	s.buckets.Codec.Decode = func(data []byte) (Settings, error) {
		decoded++
		return decode(data)
	}
	expect := func(wantDecoded int, want ...string) {
		t.Helper()
		decoded = 0
		names, err := s.Faulty(ctx)
		testkit.Must(t, err)
		if !slices.Equal(names, want) || decoded != wantDecoded {
			t.Errorf("got %q from %d records, want %q from %d", names, decoded, want, wantDecoded)
		}
	}
	expect(2)
	expect(0)
	testkit.Must(t, b.Change(ctx, func(s *Settings) error {
		s.Documents[Lifecycle] = "rules"
		return nil
	}))
	expect(1, "changing")
	expect(0, "changing")
}
