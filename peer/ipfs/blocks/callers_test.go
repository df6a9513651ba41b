package blocks

import (
	"context"
	"testing"
	"time"

	"github.com/ipfs/go-datastore"

	"github.com/underlay/underlay/test/testkit"
)

func TestWhoseColdBlocksEnterTheCache(t *testing.T) {
	const size = 256 << 10
	s, ctx := openCold(t, Limits{Max: 8 << 20, Cold: 1 << 40}, nil), t.Context()
	var keys []datastore.Key
	for i := range 48 { // more than the disk, so the first ones become cold
		key, data := content(t, byte(i), size+i)
		testkit.Must(t, s.Put(ctx, key, data))
		keys = append(keys, key)
	}
	for i, row := range []struct {
		name   string
		ctx    context.Context
		cached bool
	}{
		{"writer", ctx, false},
		{"replicator", AsCopies(ctx), false},
		{"reader", ForReader(ctx), true},
		{"bulk reader", ForReader(ForBulkReader(ctx)), false},
		{"background job", ForReader(CacheOnly(ctx)), false},
		{"anonymous visitor", CacheOnly(ForVisitor(ctx)), true},
		{"known visitor", ForVisitor(Identified(ctx)), true},
	} {
		hash, err := hashOf(keys[i])
		testkit.Must(t, err)
		if _, cold := s.ColdSize(hash); !cold {
			t.Fatalf("%s: the block is not cold", row.name)
		}
		testkit.Eventually(t, time.Minute, "the disk has room for the cache", func() bool {
			return s.Stats().Used() < 7<<20
		})
		_, err = s.Get(row.ctx, keys[i])
		testkit.Must(t, err)
		if _, cold := s.ColdSize(hash); cold == row.cached {
			t.Errorf("%s: got cached = %v", row.name, !cold)
		}
	}
}
