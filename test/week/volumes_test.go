package week

import (
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
)

// anyFolder chooses the folder of a data directory that a fault strikes.
func (r *run) anyFolder(folders ...string) string {
	folder := folders[r.operator.choices.IntN(len(folders))]
	r.operator.notef("the volume is data/%s", folder)
	return folder
}

// hangVolume blocks all writes to one volume of a peer, for long enough that the peer steps aside.
// The requests that have waited for the volume then go on.
func hangVolume(r *run) {
	if err := itest.CheckDisks(); err != nil {
		r.t.Log("no volume hangs:", err)
		return
	}
	p := r.victim("hang-volume", 0)
	folder := r.anyFolder("", "ipfs/packs", "cluster/log", "cluster/state")
	r.cluster.WithVolume(p, folder, func(freeze func() (thaw func())) {
		r.awaitWhole()
		if r.operator.chance(50) {
			r.operator.insist("lead "+p.Name, func(q peer) error { return q.api.ChooseLeader(q.ctx, p.ID) })
		}
		r.hung.Store(new(p.Name))
		thaw := freeze()
		r.down.Store(int64(r.indexOf(p.ID)))
		syncs.Sleep(r.ctx, 12*time.Second) // the length of the fault
		r.outage(p)
		thaw()
		r.awaitWhole()
		r.hung.Store(nil)
		r.awaitSteps(25)
	})
}

// revertVolume restarts a peer with one volume as it was at an earlier clean stop.
func revertVolume(r *run) {
	p := r.victim("revert-volume", 30)
	folder := r.anyFolder("ipfs/packs", "ipfs/packs", "ipfs", "ipfs/underlay-pins", "cluster/state")
	dir, older := filepath.Join(p.Dir(), "data", folder), filepath.Join(p.Dir(), "older")
	r.cluster.Stop(p)
	r.must(exec.Command("cp", "-Rp", dir, older).Run())
	r.cluster.RestartReady(p)
	r.awaitWhole()
	r.awaitSteps(100)

	file := r.operator.newFile(r.noise(r.operator.choices.Uint64(), 1000))
	r.operator.insist("add "+file.cid, addFile(file))
	r.assign(file, p, r.cluster.Peers[(r.indexOf(p.ID)+1)%r.peers])
	r.cluster.Stop(p)
	r.must(os.RemoveAll(dir))
	r.must(os.Rename(older, dir))
	r.cluster.RestartReady(p)
	r.cluster.AwaitID(p)
	r.expectOnlyHolder(p, file)
}
