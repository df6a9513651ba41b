package buckets

import (
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// Requests decode a bucket's record once, until it changes. They share no modifiable settings.
func TestRequestsShareTheDecodedBucket(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	made := s.Make(t, "shared", Settings{})
	decoded, decode := 0, s.buckets.Codec.Decode
	s.buckets.Codec.Decode = func(data []byte) (Settings, error) {
		decoded++
		return decode(data)
	}
	for _, key := range []string{"a", "b"} {
		b, err := s.ForWrite(ctx, made.Name)
		testkit.Must(t, err)
		put(t, b, Object{Key: key}, key)
		refused := errors.New("refused")
		err = b.Change(ctx, func(s *Settings) error {
			s.Documents["tags"] = "uncommitted"
			return refused
		})
		if !errors.Is(err, refused) {
			t.Fatalf("got %v, want the error of the edit", err)
		}
	}
	b, err := s.ForRequest(ctx, made.Name)
	testkit.Must(t, err)
	if decoded != 1 || len(b.Documents) != 0 {
		t.Errorf("decoded the record %d times, and got %v; want once, and none", decoded, b.Documents)
	}
	testkit.Must(t, made.turn(ctx, Private))
	b, err = s.ForRequest(ctx, made.Name)
	testkit.Must(t, err)
	if !b.IsPrivate() {
		t.Error("a request got the settings from before a change")
	}
}
