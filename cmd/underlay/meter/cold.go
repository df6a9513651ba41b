package meter

import (
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/cold"
)

// WatchCold adds the requests to the place of the cold packs, and the number of its stores that no
// member uses. It may be called once.
func (m *Meter) WatchCold(place *cold.Place, unused func() []string) {
	m.Registry.MustRegister(collector(func(to sink) {
		all := place.Counts()
		for kind, c := range map[string]cold.Count{"get": all.Get, "put": all.Put, "head": all.Head,
			"list": all.List, "delete": all.Delete} {
			to.counter("underlay_cold_requests_total", float64(c.Requests),
				"Requests to the place of the cold packs, by kind.", "kind", kind)
			to.counter("underlay_cold_request_failures_total", float64(c.Failures),
				"Failed requests to that place, by kind.", "kind", kind)
			to.counter("underlay_cold_request_bytes_total", float64(c.Bytes),
				"Bytes read from that place and written to it, by kind of request.", "kind", kind)
			to.counter("underlay_cold_request_seconds_total", c.Seconds,
				"Total time of the requests to that place, by kind.", "kind", kind)
		}
		to.gauge("underlay_cold_unused_stores", float64(len(unused())),
			"Stores of this cluster that no member uses, as of the last search.")
	}))
}

// cold sends the state of the cold packs, unless c is nil.
func (to sink) cold(c *ipfs.ColdSpace) {
	if c == nil {
		return
	}
	to.gauge("underlay_cold_bytes", float64(c.Bytes), "Size of this peer's packs in storage.cold.")
	to.gauge("underlay_cold_live_bytes", float64(c.Live), "Size of the stored blocks in those packs.")
	to.gauge("underlay_cold_retired_bytes", float64(c.Retired),
		"Size of the cold packs that wait for their deletion.")
	to.gauge("underlay_cold_waiting_bytes", float64(c.Waiting),
		"Size of the full packs that wait for their upload.")
	to.gauge("underlay_cold_disk_used_bytes", float64(c.DiskUsed),
		"Size of the blocks on the disk, without the cache.")
	to.gauge("underlay_cold_disk_limit_bytes", float64(c.DiskMax),
		"Largest allowed size of the blocks on the disk.")
	to.gauge("underlay_cold_absent_packs", float64(c.AbsentPacks),
		"Cold packs whose objects are missing.")
	to.gauge("underlay_cold_archived_packs", float64(c.ArchivedPacks),
		"Cold packs in an archive class of storage.")
	to.gauge("underlay_cold_listed_timestamp_seconds", float64(max(c.Listed.Unix(), 0)),
		"Time of the last complete listing of the cold packs, in seconds since 1970; 0 without one.")
	to.flag("underlay_cold_in_doubt", c.Doubt != nil,
		"1 while this peer's cold copies do not count, else 0.")
	to.flag("underlay_cold_failing", c.Failure != nil,
		"1 while uploads or deletions fail or are held back, else 0.")
	to.flag("underlay_cold_expiring", c.Expires,
		"1 if a rule of the bucket will delete cold packs, else 0.")
	to.flag("underlay_cold_other_disk", c.OtherDisk,
		"1 if another disk has used this peer's store in the last three hours, else 0.")
	to.counter("underlay_cold_reads_total", float64(c.Reads), "Reads of cold blocks.")
	to.counter("underlay_cold_cache_hits_total", float64(c.CacheHits),
		"Reads of cold blocks that the cache on the disk has served.")
}
