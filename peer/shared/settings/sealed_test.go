package settings

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
)

// The log, state and snapshots of the real consensus contain no secret in the clear. Neither does
// the peer's own file.
func TestNoSecretIsStoredInTheClear(t *testing.T) {
	const secret = "the-key-of-a-pinning-service"
	host := hosttest.New(t)
	dir := t.TempDir()
	c, err := consensus.Open(consensus.Options{
		Dir: filepath.Join(dir, "cluster"), Host: host, SnapshotEntries: 8, TrailingEntries: 100,
		SnapshotInterval: 20 * time.Millisecond,
	})
	testkit.Must(t, err)
	defer c.Close()
	testkit.Must(t, c.Bootstrap([]peer.ID{host.ID()}))
	<-c.Ready(t.Context())
	a := newPeer(t, c, filepath.Join(dir, "peer"), nil)
	changed, err := a.Change(authz.AsOperator(t.Context()), onRepo(t, func(r repo.Repo) error {
		conf, err := r.Config()
		if err != nil {
			return err
		}
		conf.Pinning.RemoteServices = map[string]kuboconfig.RemotePinningService{
			"here": {API: kuboconfig.RemotePinningServiceAPI{Key: secret}}}
		return r.SetConfig(conf)
	}))
	if !changed || err != nil {
		t.Fatalf("changed: %v, %v", changed, err)
	}
	for n := range 16 {
		testkit.Must(t, a.set("Gateway.RootRedirect", fmt.Sprint("/ipfs/", n)))
	}
	a.wantValue(secret, "Pinning", "RemoteServices", "here", "API", "Key")
	testkit.Await(t, "a snapshot has the setting", func() bool {
		return len(filesWith(t, filepath.Join(dir, "cluster", "snapshots"), "RemoteServices")) > 0
	})
	if err := c.Close(); err != nil { // writes the state to the disk
		t.Fatal(err)
	}
	files := filesWith(t, dir, secret)
	if len(files) != 1 || files[0] != a.file() {
		t.Errorf("the secret is in %q, and shall be in %s only", files, a.file())
	}
	// The search works, because it finds the names of settings, which are not sealed.
	for _, part := range []string{"log", "state", "snapshots"} {
		if len(filesWith(t, filepath.Join(dir, "cluster", part), "RemoteServices")) == 0 {
			t.Errorf("no setting is found in %s", part)
		}
	}
}

// filesWith lists the files below a directory that contain a text.
func filesWith(t *testing.T, dir, text string) []string {
	t.Helper()
	return testkit.FilesWith(t, dir, map[string][]byte{text: []byte(text)})[text]
}
