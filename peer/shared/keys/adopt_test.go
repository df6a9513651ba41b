package keys

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

// Adopting is idempotent, and never replaces a key that is in use.
func TestAdopt(t *testing.T) {
	k := newKeys(t, lone.Open(t, t.TempDir()))
	blog, self := put(t, k.open(t), "blog"), testkit.Key(t)
	if keyName, known, err := k.Adopt(authz.AsOperator(t.Context()), "blog", blog,
		false); keyName != "blog" || !known {
		t.Errorf("the same key: got %q, known %t, %v", keyName, known, err)
	}
	if _, known, err := k.Adopt(authz.AsOperator(t.Context()), "dry", testkit.Key(t),
		true); known || err != nil {
		t.Errorf("dry run: known %t, %v", known, err)
	}
	wantNames(t, k.open(t), "blog")

	if _, _, err := k.Adopt(authz.AsOperator(t.Context()), "self", self, false); err != nil {
		t.Fatal(err)
	}
	for _, taken := range []string{"blog", "self"} {
		other := testkit.Key(t)
		keyName, known, err := k.Adopt(authz.AsOperator(t.Context()), taken, other, false)
		if err != nil || known || !strings.HasPrefix(keyName, taken+"-") {
			t.Fatalf("another key called %s: got %q, known %t, %v", taken, keyName, known, err)
		}
		if got, err := k.open(t).Get(keyName); err != nil || !got.Equals(other) {
			t.Errorf("%s is not the adopted key, %v", keyName, err)
		}
	}
	if got, err := k.open(t).Get("blog"); err != nil || !got.Equals(blog) {
		t.Errorf("blog was replaced, %v", err)
	}
	if !k.open(t).Self.Equals(self) {
		t.Error("self is not the first adopted one")
	}
}
