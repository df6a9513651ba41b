package peer

import (
	"bytes"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// The cluster takes a new secret while it runs, by a request or by the settings of one peer. A
// member that was away comes back with its old settings, and all keep the cluster's keys.
func TestClusterSecretChanges(t *testing.T) {
	t.Parallel()
	options, peers := startThree(t, t.TempDir(), freePorts(t, 3))
	_, self, err := peers[0].Keys(authz.AsOperator(t.Context()), false)
	testkit.Must(t, err)
	peers[2].stop()
	var made []byte
	eventually(t, "the first peer has applied the records of all members", func() bool {
		made, _, err = peers[0].API().RotateSecret(authz.AsOperator(t.Context()), nil)
		return err == nil
	})
	peers[2] = startPeer(t, options[2]) // with the first secret
	peers[2].awaitReady()
	wantSecret := func(what string, want []byte, key crypto.PrivKey) {
		t.Helper()
		for i, p := range peers {
			eventually(t, what, func() bool { return bytes.Equal(p.secrets.Network.Current(), want) })
			if _, got, err := p.Keys(authz.AsOperator(t.Context()),
				false); err != nil || !got.Equals(key) {
				t.Errorf("%s: peer %d lacks the key called self: %v", what, i, err)
			}
		}
	}
	wantSecret("all peers have the secret of the request", made, self)

	peers[1].stop()
	options[1].Secret = testSecret(8)
	peers[1] = startPeer(t, options[1])
	peers[1].awaitReady()
	wantSecret("all peers have the secret of the settings", options[1].Secret, self)
	entries, err := peers[0].Audit().Entries(authz.AsOperator(t.Context()),
		api.AuditQuery{Limit: 10})
	if err != nil || len(entries) != 1 || !strings.Contains(entries[0].What, "cluster.secret") ||
		entries[0].Via != peers[1].ID().String() {
		t.Errorf("the audit log has %+v, %v, want the change by the settings", entries, err)
	}
}
