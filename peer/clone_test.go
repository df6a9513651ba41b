package peer

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/members"
)

// refused starts a peer that must end because another process has its identity.
func refused(t *testing.T, o Options) {
	t.Helper()
	p, err := Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(consensus.AsOperator(t.Context()), patience)
	defer cancel()
	if err := p.Serve(ctx); !errors.Is(err, members.ErrTwin) {
		t.Errorf("serve: %v", err)
	}
	if err := p.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
}

// A copy of a running peer that knows only one other member is refused by that one. After the
// original has ended, the copy may take its place, and then the original is refused.
func TestCloneIsRefused(t *testing.T) {
	checkLeaks(t)
	dir, addrs := t.TempDir(), freePorts(t, 4)
	member := startPeer(t, testOptions(filepath.Join(dir, "member"), addrs[0], addrs[:2]...))
	one := testOptions(filepath.Join(dir, "one"), addrs[1], addrs[:2]...)
	original := startPeer(t, one)
	member.awaitReady()
	original.awaitReady()
	copied := testOptions(filepath.Join(dir, "copy"), addrs[2], addrs[0])
	if err := copyIdentity(one.Dir, copied.Dir); err != nil {
		t.Fatal(err)
	}
	refused(t, copied)
	eventually(t, "the original says so", func() bool {
		v, err := original.Vitals(consensus.AsOperator(t.Context()))
		return err == nil && len(v.Apart) == 1 && strings.Contains(v.Apart[0], "identity")
	})
	member.awaitReady()
	original.awaitReady()

	original.stop()
	one.Listen, one.Discovery = addrs[3], fixedPlaces(addrs[:1])
	original = startPeer(t, one)
	original.awaitReady()
	original.stop()
	clone := startPeer(t, copied)
	clone.awaitReady()
	refused(t, one)
	clone.awaitReady() // it was there first
}
