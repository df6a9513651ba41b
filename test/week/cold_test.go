package week

import (
	"fmt"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// coldFaults leaves out the faults that change storage.max.
func coldFaults() []fault {
	return []fault{freeze, wipe, kill, loseBucket, losePacks, emptyStore, hangVolume, revertVolume}
}

// startCold starts peers with small disks and packs. Their week, with its collection and its
// deletions, takes under three minutes.
func (r *run) startCold(settings string, args []string) {
	r.bucket = storetest.Start(r.t, storetest.AWS())
	settings += fmt.Sprintf("storage: {max: 16MiB, cold: s3://%s/cold, s3_endpoint: %s, s3_key: %s, "+
		"s3_secret: %s}", storetest.Bucket, r.bucket.URL, storetest.Key, storetest.Secret)
	r.cluster = itest.StartCold(r.t, itest.ColdPace{Round: time.Second, PackSize: 256 << 10},
		append(args, "--config", testkit.TempFile(r.t, "settings.yaml", settings))...)
	r.t.Cleanup(func() {
		r.t.Logf("the bucket has %d bytes, after %d requests", r.bucket.Used(), r.bucket.Requests())
	})
}

// loseBucket makes the bucket unreachable for a few seconds.
func loseBucket(r *run) {
	r.journal.count("[lose-bucket]")
	r.operator.notef("the bucket is down")
	r.bucket.Intercept(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
	defer r.bucket.Intercept(nil)
	syncs.Sleep(r.ctx, 5*time.Second) // the length of the fault
	r.operator.notef("the bucket returns")
}

// emptyStore deletes all objects of one peer.
func emptyStore(r *run) {
	p := r.victim("empty-store", 30)
	state, _ := r.overview().Peer(p.ID)
	if state.Cold == nil {
		r.operator.failf("%s reports no cold packs: %s", p.Name, state.Error)
	}
	for _, key := range r.bucket.List("cold/" + state.Cold.Store + "/") {
		r.bucket.Delete(key)
	}
}
