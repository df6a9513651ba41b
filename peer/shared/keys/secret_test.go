package keys

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

// The log, the state and snapshots contain no unsealed key. Another cluster secret does not open
// them.
func TestKeysAreSealed(t *testing.T) {
	dir := t.TempDir()
	values := lone.Open(t, dir)
	keys := newKeys(t, values)
	ring := keys.open(t)
	rsa, _, err := crypto.GenerateRSAKeyPair(2048, rand.Reader)
	testkit.Must(t, err)
	testkit.Must(t, ring.Put("the RSA key", rsa))
	secret := map[string]crypto.PrivKey{"self": ring.Self, "RSA": rsa,
		"renamed": put(t, ring, "to be renamed")}
	for i := range 20 { // enough to compact the log more than once
		put(t, ring, fmt.Sprint("key ", i))
	}
	testkit.Must(t, rename(keys.open(t).ForRename(), "to be renamed", "renamed", false))
	plain := map[string][]byte{"name": []byte(keyPrefix + "key 2")}
	testkit.Await(t, "there is a snapshot with keys", func() bool {
		return len(testkit.FilesWith(t, dir+"/snapshots", plain)) > 0
	})
	testkit.Must(t, values.Close())
	if len(testkit.FilesWith(t, dir, plain)) == 0 {
		t.Error("the search does not find what is in the clear: the name of a key")
	}
	for name, key := range secret {
		if found := testkit.FilesWith(t, dir, testkit.KeyForms(t, key)); len(found) > 0 {
			t.Errorf("the private key %s is in %v", name, found)
		}
	}
}

func TestKeysOfAnotherSecret(t *testing.T) {
	values := lone.Open(t, t.TempDir())
	newKeys(t, values).open(t)
	other, err := seal.New(bytes.Repeat([]byte{8}, 32))
	testkit.Must(t, err)
	if ring, err := New(values, other).Open(authz.AsOperator(t.Context())); err == nil {
		t.Errorf("another secret opens %v", ring.Self)
	}
}
