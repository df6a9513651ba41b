package buckets

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// allFaulty finds a fault in every document. The real checks import this package.
type allFaulty struct{ Documents }

func (allFaulty) Check(string, string) error { return errors.New("it is faulty") }

// failingNames refuses every change.
type failingNames struct {
	Sites
	err error
}

func (f failingNames) Change(context.Context, string, wire.NameRequest) (wire.Name, error) {
	return wire.Name{}, f.err
}

func TestGuards(t *testing.T) {
	s := OpenStore(t)
	s.o.Documents = allFaulty{}
	t.Run("faulty rules expire nothing", func(t *testing.T) {
		b := s.Make(t, "faulty", Settings{Rules: []Rule{{Date: time.Unix(0, 0)}},
			Documents: map[string]string{Lifecycle: "rules"}})
		put(t, b, Object{Key: "key"}, "content")
		check(t, b.expire(t.Context()))
		_, err := b.Get(t.Context(), "key", "")
		check(t, err)
	})
	t.Run("a failed takedown is reported", func(t *testing.T) {
		b, names := s.Make(t, "website", Settings{}), s.o.Sites
		defer func() { s.o.Sites = names }()
		check(t, b.setSite(t.Context(), func(s *Site) { *s = Site{On: true, IPNS: "website"} }))
		for _, cause := range []error{consensus.ErrDiskFull, consensus.ErrConflict} {
			s.o.Sites = failingNames{names, cause}
			if err := b.Unpublish(t.Context()); !errors.Is(err, cause) || !b.Site.On {
				t.Errorf("got %v with the website on: %t, want %v", err, b.Site.On, cause)
			}
		}
		s.o.Sites = names
		check(t, b.Unpublish(t.Context())) // the name does not exist
	})
	t.Run("an unreadable bucket is not absent", func(t *testing.T) {
		check(t, records.Commit(t.Context(), s.o.State,
			pinset.SetValueOp(s.buckets.Prefix+"later", []byte(`{"version":2}`))))
		if _, err := s.Bucket(t.Context(), "later"); err == nil || errors.Is(err, ErrNoBucket) {
			t.Errorf("got %v, want the fault of the record", err)
		}
		names, err := s.Faulty(t.Context())
		if check(t, err); !slices.Equal(names, []string{"faulty", "later"}) {
			t.Errorf("got the faulty buckets %q", names)
		}
	})
}
