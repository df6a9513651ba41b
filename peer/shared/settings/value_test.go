package settings

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/test/fuzztest"
)

// FuzzValue checks that only values that were sealed for their key can be read. Each value is one
// change of the path that the key names, and each path has one key.
func FuzzValue(f *testing.F) {
	fuzztest.Add(f, Path{"Pinning", "RemoteServices", "a/b%"}.key(),
		[]byte(`{"value":{"API":{"Key":"secret"}}}`))
	fuzztest.Add(f, prefix+"Addresses", []byte(`{}`))
	fuzztest.Add(f, prefix+"%zz", []byte(`null`))
	fuzztest.Add(f, "other/x", []byte(`{"value":1e999}`))
	sealer, err := seal.New(bytes.Repeat([]byte{1}, 32))
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, key string, raw []byte) {
		if _, err := sealer.Open(key, raw); !errors.Is(err, seal.ErrSealed) {
			t.Errorf("%q is opened: %v", raw, err)
		}
		sealed := sealer.Seal(key, raw)
		if _, err := sealer.Open(key+"x", sealed); !errors.Is(err, seal.ErrSealed) {
			t.Errorf("what was sealed for %q is opened for another place: %v", key, err)
		}
		shared, err := decodeOverlay([]pinset.Value{{Key: key, Data: sealed}}, sealer)
		if err != nil || len(shared.changes) == 0 {
			return
		}
		c := shared.changes[0]
		if again, err := parseKey(c.Path.key()); err != nil || !slices.Equal(again, c.Path) {
			t.Errorf("%q became %q, %v", c.Path, again, err)
		}
		if _, err := json.Marshal(c.Value); err != nil || c.Removed && c.Value != nil {
			t.Errorf("the change is %+v: %v", c, err)
		}
	})
}
