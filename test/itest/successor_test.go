package itest

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

// Only the receiving peer can store the new versions, and then it is lost. No replacement may have
// succeeded, and all old versions must be readable.
func TestReplacementWithoutSecondCopy(t *testing.T) {
	t.Parallel()
	c := Start(t)
	receiver := c.Leader() // it also rewrites buckets
	others, rows := c.Others(receiver), replacements()
	all := createVersions(c, receiver, rows, 2*time.Second)
	c.awaitSizes(t, map[*Peer]int{others[0]: 1, others[1]: 1})
	for i, row := range rows {
		err := row.replace(all[i])
		if status, ok := asStatus(err); err == nil || ok && status != http.StatusInsufficientStorage {
			t.Errorf("%s: got %v, want a refusal for lack of room", row.name, err)
		}
	}
	c.Kill(receiver)
	limitStorage(t, StorageMax, others...)
	expectVersions(t, c, rows, all, func(v versionedResource) []byte { return v.old })
}

// A holder of the old versions cannot take the new ones, so another member must stand in for it.
func TestReplacementWithSubstitute(t *testing.T) {
	t.Parallel()
	states := []struct {
		name       string
		fail, heal func(*Cluster, *Peer)
	}{
		{"frozen", (*Cluster).Pause, (*Cluster).Resume},
		{"dead", (*Cluster).Kill, func(c *Cluster, p *Peer) { c.RestartReady(p) }},
		{"full", func(c *Cluster, p *Peer) { c.awaitSizes(t, map[*Peer]int{p: 1}) },
			func(_ *Cluster, p *Peer) { limitStorage(t, StorageMax, p) }},
	}
	// The first row meets the failure before anybody has noticed it, so it must choose that holder.
	rows := replacements()
	first := slices.IndexFunc(rows, func(r replacement) bool { return r.name == "pin update" })
	rows[0], rows[first] = rows[first], rows[0]
	for _, state := range states[:testkit.Scaled(1, len(states))] {
		t.Run(state.name, func(t *testing.T) {
			c := startSharing(t, 3)
			receiver := c.Leader()
			holder, substitute := c.Others(receiver)[0], c.Others(receiver)[1]
			c.Stop(substitute)
			all := createVersions(c, receiver, rows, 2*time.Minute)
			c.RestartReady(substitute)
			Eventually(t, time.Minute, func() error { return receiver.knowsFreeSpace(3, 0) })
			state.fail(c, holder)
			for i, row := range rows {
				if err := row.replace(all[i]); err != nil {
					t.Errorf("%s: %v", row.name, err)
				}
			}
			c.Kill(receiver)
			state.heal(c, holder)
			expectVersions(t, c, rows, all, func(v versionedResource) []byte { return v.new })
		})
	}
}

// createVersions stores the old version of each row through a peer.
func createVersions(c *Cluster, p *Peer, rows []replacement,
	timeout time.Duration) (all []versionedResource) {
	var key api.S3Key
	p.postFor(c.t, p.REST+string(client.S3Keys), `{"kind": "on-ipfs"}`, &key)
	for i, row := range rows {
		const size = 300 << 10 // several blocks, and too large to be pushed to the holders
		v := versionedResource{Peer: p, c: c, key: key, label: fmt.Sprint("thing", i), timeout: timeout,
			old: testkit.Noise(uint64(8900+i), size), new: testkit.Noise(uint64(8950+i), size)}
		if err := row.create(v); err != nil {
			c.t.Fatalf("%s: store the old version: %v", row.name, err)
		}
		all = append(all, v)
	}
	return all
}

// expectVersions collects the garbage of the running peers, and then reads every row.
func expectVersions(t *testing.T, c *Cluster, rows []replacement, all []versionedResource,
	want func(versionedResource) []byte) {
	c.AwaitReady(c.running()...)
	for _, p := range c.running() {
		Eventually(t, time.Minute, p.collect)
	}
	var reading sync.WaitGroup // a read of lost content takes long
	for i, row := range rows {
		v := all[i]
		v.Peer = c.running()[i%2]
		reading.Go(func() {
			if got, err := row.read(v); err != nil || got != string(want(v)) {
				t.Errorf("%s: read %d other bytes (old version: %t): %v", row.name, len(got),
					got == string(v.old), err)
			}
		})
	}
	reading.Wait()
}
