package blockfiles

import (
	"log/slog"
	"testing"

	"github.com/ipfs/go-datastore"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
)

// A migration closes the earlier store when it ends. Concurrent calls must not fail for that.
func TestCallsWhileTheMigrationEnds(t *testing.T) {
	hash, err := multihash.Sum(nil, multihash.SHA2_256, -1)
	testkit.Must(t, err)
	for name, call := range map[string]func(*Migration) error{
		"remove": func(m *Migration) error {
			return m.Remove(hash, func(multihash.Multihash) error { return nil })
		},
		"list": func(s *Migration) error {
			return s.Each(t.Context(), func(datastore.Key, int) error { return nil })
		},
		"usage": func(s *Migration) error {
			_, err := s.Usage(t.Context())
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := emptyMigration(t)
			s.blockMu.Lock() // a removal that has begun waits here until the end
			var calls errgroup.Group
			started := make(chan struct{})
			calls.Go(func() error {
				close(started)
				for s.Active() {
					if err := call(s); err != nil {
						return err
					}
				}
				return call(s)
			})
			<-started
			err := s.migrate(t.Context())
			s.blockMu.Unlock()
			testkit.Must(t, err)
			testkit.Must(t, calls.Wait())
		})
	}
}

// emptyMigration returns a migration without blocks, which has not started.
func emptyMigration(t *testing.T) *Migration {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	to, err := packs.Open(packs.Options{Dir: t.TempDir(), Logger: logger})
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, to.Close()) })
	from, err := open(t.TempDir())
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, from.Close()) })
	return &Migration{from: from, to: to, log: logger}
}
