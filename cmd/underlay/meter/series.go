package meter

import (
	"runtime"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer"
)

// sink receives the values of a scrape. labels are pairs of names and values.
type sink func(prometheus.Metric)

func (to sink) gauge(name string, value float64, help string, labels ...string) {
	to.send(prometheus.GaugeValue, name, value, help, labels)
}

func (to sink) counter(name string, value float64, help string, labels ...string) {
	to.send(prometheus.CounterValue, name, value, help, labels)
}

func (to sink) flag(name string, value bool, help string, labels ...string) {
	to.gauge(name, map[bool]float64{true: 1}[value], help, labels...)
}

func (to sink) send(kind prometheus.ValueType, name string, value float64, help string,
	labels []string) {
	desc := prometheus.NewDesc(name, help, nil, pairs(labels))
	to(prometheus.MustNewConstMetric(desc, kind, value))
}

func pairs(list []string) map[string]string {
	labels := make(map[string]string)
	for pair := range slices.Chunk(list, 2) {
		labels[pair[0]] = pair[1]
	}
	return labels
}

// collector reads values at each scrape, and costs nothing in between.
type collector func(sink)

// Describe implements prometheus.Collector. The registry checks the values at each scrape instead.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	c(func(metric prometheus.Metric) { to <- metric })
}

// fromDisk returns a collector for values that need a disk. While that hangs, a scrape gets the
// previous values. The timeout leaves collect the time for a fallback of its own.
func (m *Meter) fromDisk(collect func(sink)) collector {
	sampler := syncs.NewSampler(&m.sampling, 2*disk.ReportTimeout, func() (all []prometheus.Metric) {
		collect(func(metric prometheus.Metric) { all = append(all, metric) })
		return all
	})
	return func(to sink) {
		for _, metric := range sampler.Get() {
			to(metric)
		}
	}
}

// volumes sends the state of each part of the data directory.
func (to sink) volumes(sick []api.SickVolume) {
	for _, name := range []string{api.VolumeLog, api.VolumeState, api.VolumePins, api.VolumePacks} {
		to.flag("underlay_volume_sick",
			slices.ContainsFunc(sick, func(v api.SickVolume) bool { return v.Volume == name }),
			"1 if the volume hangs, refuses writes or is gone, else 0.", "volume", name)
	}
}

// raft sends this peer's raft metrics.
func (to sink) raft(s consensus.Stats) {
	const members = "Members of the cluster, by whether they have a vote."
	to.gauge("underlay_raft_term", float64(s.Term),
		"Term of the consensus. It follows the clock, and does not count elections.")
	to.flag("underlay_raft_is_leader", s.Leader != "" && s.Leader == s.ID, "1 on the leader, else 0.")
	to.flag("underlay_raft_has_leader", s.Leader != "", "1 if this peer knows the leader, else 0.")
	to.counter("underlay_raft_leader_changes_total", float64(s.LeaderChanges),
		"Leader changes seen by this peer.")
	to.gauge("underlay_raft_leader_contact_seconds", max(s.LastContact.Seconds(), -1),
		"Time since the last contact with the leader; 0 on the leader, -1 before the first contact.")
	to.gauge("underlay_raft_last_index", float64(s.LastIndex), "Last log entry on this peer.")
	to.gauge("underlay_raft_commit_index", float64(s.CommitIndex),
		"Last committed log entry known to this peer.")
	to.gauge("underlay_raft_applied_index", float64(s.AppliedIndex),
		"Last log entry applied by this peer.")
	to.gauge("underlay_raft_members", float64(s.Voters), members, "role", "voter")
	to.gauge("underlay_raft_members", float64(s.NonVoters), members, "role", "non_voter")
	to.gauge("underlay_raft_snapshot_size_bytes", float64(s.SnapshotBytes),
		"Size of the latest snapshot since the start; 0 without any.")
	to.counter("underlay_raft_snapshot_written_bytes_total", float64(s.SnapshotBytesWritten),
		"Bytes of the snapshots that this peer has taken or received.")
}

// operations sends the counts of replicated state changes made through this peer.
func (to sink) operations(s consensus.Stats) {
	const help = "Operations on the replicated state through this peer, by outcome: committed, " +
		"refused because of the state, or failed. Failed includes an unknown outcome."
	to.counter("underlay_state_operations_proposed_total", float64(s.Proposed),
		"Completed operations on the replicated state through this peer.")
	to.counter("underlay_state_operations_total", float64(s.Committed), help, "outcome", "committed")
	to.counter("underlay_state_operations_total", float64(s.Refused), help, "outcome", "refused")
	to.counter("underlay_state_operations_total", float64(s.Failed), help, "outcome", "failed")
	to.gauge("underlay_state_queue_operations", float64(s.QueuedOps),
		"Operations waiting for a log entry.")
	to.gauge("underlay_state_queue_bytes", float64(s.QueuedBytes),
		"Size of the operations waiting for a log entry.")
}

// pins sends the size of the pinset, and this peer's progress with it.
func (to sink) pins(s peer.Stats) {
	to.gauge("underlay_pinset_pins", float64(s.Consensus.Pins),
		"Pins of the cluster, according to the log entries applied here.")
	to.gauge("underlay_pins_queue_length", float64(s.Pins.Queued),
		"Pins and unpins waiting for a worker on this peer.")
	to.gauge("underlay_pins_oldest_unsettled_seconds", s.Pins.Oldest.Seconds(),
		"Age of the oldest unfinished pin or unpin on this peer; 0 without any.")
	to.flag("underlay_pins_scanning", s.Pins.Scanning,
		"1 while the peer compares the pinset with its local pins, else 0.")
	for _, status := range []clusterapi.TrackerStatus{clusterapi.TrackerStatusPinQueued,
		clusterapi.TrackerStatusPinning,
		clusterapi.TrackerStatusPinError, clusterapi.TrackerStatusUnpinning,
		clusterapi.TrackerStatusUnpinError} {
		to.gauge("underlay_pins_unsettled", float64(s.Pins.ByStatus[status]),
			"Unfinished pins and unpins on this peer, by state.", "state", status.String())
	}
}

// public sends the state in the public IPFS network, which is nil on a private peer.
func (to sink) public(v *api.PublicVitals) {
	to.flag("underlay_public_network", v != nil,
		"1 if the settings join the public IPFS network, else 0.")
	if v == nil {
		v = new(api.PublicVitals)
	}
	to.gauge("underlay_public_nodes", float64(v.Known),
		"Known nodes of the public IPFS network, without the members.")
	to.flag("underlay_public_check_failing", v.Check != nil && v.Check.Failure != "",
		"1 if strangers could not fetch the latest sample of the content, else 0.")
	to.gauge("underlay_announce_waiting", float64(v.Waiting),
		"Pins, trees of files and unpinned blocks that this peer has yet to announce.")
	to.gauge("underlay_announce_overdue_pins", float64(v.Overdue),
		"Pins that this peer has failed to announce in time.")
	to.gauge("underlay_names_unpublished", float64(v.Unpublished),
		"Names whose current version no public node has stored yet.")
}

// machine sends the state of the members, the blocks and the disk.
func (to sink) machine(s peer.Stats) {
	const members = "Other members and removed peers, by state as seen by this peer."
	const traffic = "Bytes on the private network between the peers."
	to.gauge("underlay_members", float64(s.Members.Connected), members, "state", "connected")
	to.gauge("underlay_members", float64(s.Members.Unreachable), members, "state", "unreachable")
	to.gauge("underlay_members", float64(s.Members.Removed), members, "state", "removed")
	to.counter("underlay_peer_network_bytes_total", float64(s.Received), traffic, "direction", "in")
	to.counter("underlay_peer_network_bytes_total", float64(s.Sent), traffic, "direction", "out")
	to.public(s.Public)
	to.cold(s.Space.Cold)
	to.gauge("underlay_blocks_bytes", float64(s.Blocks),
		"Size of the node's repository, with its cold blocks.")
	to.gauge("underlay_blocks_limit_bytes", float64(s.MaxBlocks),
		"Largest allowed size of the repository.")
	to.gauge("underlay_blocks_cached_bytes", float64(s.Space.Cached),
		"Size of the blocks that are only cached for the gateway.")
	to.gauge("underlay_blocks_room_bytes", float64(s.Space.Free), "Space left for pins and files.")
	to.gauge("underlay_blocks_missing", float64(s.Space.Missing),
		"Damaged or lost blocks that are not repaired yet.")
	to.counter("underlay_blocks_damaged_total", float64(s.Space.Damaged),
		"Damaged blocks and block files found.")
	to.gauge("underlay_blocks_verified_timestamp_seconds", float64(max(s.Space.Verified.Unix(), 0)),
		"End of the last check of all blocks on the disk, in seconds since 1970; 0 without one.")
	to.counter("underlay_gc_runs_total", float64(s.Collections.Runs), "Completed garbage collections.")
	to.counter("underlay_gc_seconds_total", s.Collections.Took.Seconds(),
		"Total time of garbage collections.")
	to.counter("underlay_gc_freed_bytes_total", float64(s.Collections.Freed),
		"Size of the blocks removed by garbage collections.")
	to.gauge("underlay_disk_size_bytes", float64(s.Disk.Size),
		"Size of the file system of the data directory.")
	to.gauge("underlay_disk_free_bytes", float64(s.Disk.Free),
		"Free space in that file system for this program.")
}

// costs sends the counts of costly work. They do not depend on the speed of the machine.
func (to sink) costs(s peer.Stats) {
	to.counter("underlay_disk_syncs_total", float64(s.IO.Syncs),
		"Syncs of the log's entries, the blocks and the databases.")
	to.counter("underlay_database_reads_total", float64(s.IO.Reads),
		"Lookups and scans in the databases of the state, the blocks, the local pins and the node.")
	to.counter("underlay_database_writes_total", float64(s.IO.Writes),
		"Changes of the databases of the state, the blocks, the local pins and the node. A batch "+
			"is one.")
	for protocol, n := range s.Messages {
		to.counter("underlay_peer_messages_total", float64(n),
			"Writes to streams of the private network, by protocol.", "protocol", protocol)
	}
}

// allocations sends the exact number of allocations; go_memstats_mallocs_total may be off by
// thousands. Reading it briefly stops the process, so a whole scrape leaves it out.
func (to sink) allocations() {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	to.counter("underlay_allocations_total", float64(memory.Mallocs), "Allocations on the heap.")
}
