package peer

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
)

// The cluster takes a new secret while it runs, and never from the settings of a peer. A member
// that was away comes back with its old settings, and all keep the cluster's keys.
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

	for i, p := range peers { // so the leader has a foreign secret too
		p.stop()
		options[i].Secret = testSecret(8)
	}
	peers = startPeers(t, options)
	for _, p := range peers {
		p.awaitReady()
	}
	wantSecret("all peers keep the cluster's secret", made, self)
}

// A backup right after a rotation has nothing that the old secret opens, although no leader has
// sealed the values again yet.
func TestBackupAfterRotation(t *testing.T) {
	t.Parallel()
	const key, s3Key = space.Key + "/site", space.S3Keys + "UL1"
	ctx := authz.AsOperator(t.Context())
	p := startPeer(t, testOptions(t.TempDir(), "127.0.0.1:0"))
	p.awaitReady()
	field, _ := json.Marshal(p.secrets.Seal(s3Key, []byte("secret")))
	old := map[string][]byte{key: p.secrets.Seal(key, []byte("secret")),
		s3Key: []byte(`{"sealed":` + string(field) + "}")}
	for key, data := range old {
		testkit.Must(t, records.Commit(ctx, p.consensus, pinset.SetValueOp(key, data)))
	}
	testkit.Must(t, p.InReadSnapshot(ctx, func(before context.Context) error {
		eventually(t, "the secret changes", func() bool {
			_, _, err := p.API().RotateSecret(ctx, nil)
			return err == nil
		})
		keys, err := p.secrets.Keyring()
		testkit.Must(t, err)
		return p.eachSavedValue(before, keys, func(v backup.Value) error {
			if data, ok := old[v.Key]; ok && !bytes.Equal(data, v.Data) {
				delete(old, v.Key)
			}
			return nil
		})
	}))
	for key := range old {
		t.Errorf("the backup lacks %s, or has it under the old secret", key)
	}
}
