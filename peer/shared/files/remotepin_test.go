package files

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
	"github.com/underlay/underlay/test/testkit/lone"
)

func TestTrialCallsNoRemoteService(t *testing.T) {
	t.Parallel()
	var calls atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(
		func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	defer service.Close()
	node := ipfstest.Open(t, t.TempDir(), func(conf *kuboconfig.Config) error {
		var remote kuboconfig.RemotePinningService
		remote.API.Endpoint, remote.Policies.MFS.Enable = service.URL, true
		conf.Pinning.RemoteServices = map[string]kuboconfig.RemotePinningService{"remote": remote}
		return nil
	})
	ctx, state := authz.AsOperator(t.Context()), lone.Open(t, t.TempDir())
	sealer, err := seal.New(bytes.Repeat([]byte{7}, 32))
	testkit.Must(t, err)
	root := func() (cid.Cid, error) { return cid.Decode("bafkqaaa") }
	task := RemotePinTask(node, state, keys.New(state, sealer), root, slog.New(slog.DiscardHandler))

	testkit.Must(t, records.Commit(ctx, state, trial.BeginOp(time.Now())))
	mark, err := trial.Read(ctx, state)
	testkit.Must(t, err)
	if _, err := task.Do(ctx); err != nil || calls.Load() > 0 {
		t.Errorf("a trial makes %d calls, %v", calls.Load(), err)
	}
	testkit.Must(t, records.Commit(ctx, state, trial.EndOp(mark)))
	testkit.Must(t, state.Barrier(ctx))
	if _, err := task.Do(ctx); err != nil || calls.Load() == 0 {
		t.Errorf("after the trial there are %d calls, %v", calls.Load(), err)
	}
}
