package itest

import (
	"fmt"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// Two peers hold snapshots that fit only because they share their blocks. A restore that waits
// succeeds only with both copies of each, and otherwise says why.
func TestRestoreWaitsForCopies(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	old := startSite(t, 2, d)
	content := testkit.RandomBytes(3 << 20)
	var cids []string
	for i := range 8 {
		content = fmt.Append(content, i)
		cids = append(cids, old.addOn(content, old.Peers...))
	}
	old.backUp(old.Peers[0])
	old.KillAll(old.Peers...)

	for name, row := range map[string]struct {
		peers         int
		size, failure string
		stop          bool
	}{
		"enough room":   {peers: 2, size: "12MiB"},
		"too few peers": {peers: 1, size: "12MiB", failure: "need 2 copies and have 1 holder"},
		"no room":       {peers: 1, size: "2MiB", failure: "missing: peer1 has no room"},
		"stopped":       {peers: 1, size: "2MiB", failure: "before all copies were made", stop: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, row.peers)
			s.configure("storage", "max", row.size)
			s.configure("api", "admin_token", adminToken)
			s.use(adminToken)
			s.found(row.peers)
			p := s.Peers[0]
			restore := s.user(p).start("restore", "--wait", d.to)
			if row.stop {
				s.awaitBackups(p, "the state",
					func(b api.Backups) bool { return b.Job != nil && b.Job.Ended() })
				s.user(p).must("backup", "stop", "--force")
			}
			out := restore()
			if row.failure != "" {
				expectFailure(t, "restore --wait", out, "the state is restored, but", row.failure)
				s.KillAll(s.Peers...) // the final check would wait for the copies
				return
			}
			for _, cid := range cids {
				if err := p.PinnedOn(cid, 2); err != nil || out.code != 0 {
					t.Fatalf("%v after %+v", err, out)
				}
			}
		})
	}
}
