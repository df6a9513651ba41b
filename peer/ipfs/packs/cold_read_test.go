package packs

import (
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

func TestACachedCopyConfirmsNoObject(t *testing.T) {
	d := withBucket(t)
	b := d.putCold(1, 1)[0]
	_, err := d.Read(t.Context(), b.Hash, ReadOptions{Class: Cached, CacheCold: true})
	testkit.Must(t, err)
	if size, ok := d.ConfirmedSize(b.Hash); !ok || size != len(b.Data) {
		t.Errorf("with its object: got %d, %v; want %d", size, ok, len(b.Data))
	}
	d.bucket.Delete(d.objects("packs")[0])
	if _, err := d.Read(t.Context(), b.Hash, ReadOptions{FromPlace: true}); err == nil {
		t.Fatal("the block is still in the place")
	}
	if size, ok := d.ConfirmedSize(b.Hash); ok {
		t.Errorf("after a read has missed its object: got %d", size)
	}
}
