package buckets

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// Another request commits while a writer that keeps objects is storing its content.
func TestOverwriteRaces(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	writes := func(text string) func(*Bucket) {
		return func(b *Bucket) { put(t, b, Object{Key: "key"}, text) }
	}
	for name, race := range map[string]struct {
		versioning string
		meanwhile  func(*Bucket)
		want       error
	}{
		"other": {"", writes("hers"), ErrOverwrite},
		"equal": {"", writes("mine"), nil},
		"suspended": {Enabled, func(b *Bucket) {
			testkit.Must(t, b.Change(ctx, func(s *Settings) error {
				s.Versioning = Suspended
				return nil
			}))
			writes("hers")(b)
		}, ErrOverwrite},
	} {
		b := s.Make(t, name, Settings{Kind: Private, Versioning: race.versioning})
		keeper := *b
		keeper.KeepsObjects = true
		from := func(ctx context.Context, to Target) (Content, error) {
			race.meanwhile(b)
			return FromReader(strings.NewReader("mine"))(ctx, to)
		}
		if _, err := keeper.Put(ctx, Object{Key: "key"}, from, nil); !errors.Is(err, race.want) {
			t.Errorf("%s: got %v, want %v", name, err, race.want)
		}
	}
}
