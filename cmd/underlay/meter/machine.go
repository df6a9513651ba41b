package meter

import "github.com/underlay/underlay/internal/metrics"

// machineSeries are about the members, the blocks and the disk.
func machineSeries() []metrics.Series[stats] {
	const members, traffic = "Other members and removed peers, by state as seen by this peer.",
		"Bytes on the private network between the peers."
	return []metrics.Series[stats]{
		gauge("underlay_members", members, func(s stats) float64 {
			return float64(s.Members.Connected)
		}, "state", "connected"),
		gauge("underlay_members", members, func(s stats) float64 {
			return float64(s.Members.Unreachable)
		}, "state", "unreachable"),
		gauge("underlay_members", members, func(s stats) float64 {
			return float64(s.Members.Removed)
		}, "state", "removed"),
		counter("underlay_peer_network_bytes_total", traffic,
			func(s stats) float64 { return float64(s.Received) }, "direction", "in"),
		counter("underlay_peer_network_bytes_total", traffic,
			func(s stats) float64 { return float64(s.Sent) }, "direction", "out"),
		gauge("underlay_public_network", "1 if the settings join the public IPFS network, else 0.",
			func(s stats) float64 {
				return metrics.Truth(s.Public.Joins)
			}),
		gauge("underlay_public_nodes", "Known nodes of the public IPFS network.",
			func(s stats) float64 {
				return float64(s.Public.Known)
			}),
		gauge("underlay_announce_overdue_pins", "Pins that this peer has failed to announce in time.",
			func(s stats) float64 { return float64(s.Public.Overdue) }),
		gauge("underlay_blocks_bytes", "Size of the node's repository on disk.",
			func(s stats) float64 { return float64(s.Blocks) }),
		gauge("underlay_blocks_limit_bytes", "Largest allowed size of the repository.",
			func(s stats) float64 { return float64(s.MaxBlocks) }),
		gauge("underlay_blocks_cached_bytes", "Size of the blocks that are only cached for the gateway.",
			func(s stats) float64 { return float64(s.Space.Cached) }),
		gauge("underlay_blocks_room_bytes", "Space left for pins and files.", func(s stats) float64 {
			return float64(s.Space.Room)
		}),
		gauge("underlay_blocks_missing", "Damaged or lost blocks that are not repaired yet.",
			func(s stats) float64 {
				return float64(s.Space.Missing)
			}),
		counter("underlay_blocks_damaged_total", "Damaged blocks and block files found.",
			func(s stats) float64 {
				return float64(s.Space.Damaged)
			}),
		counter("underlay_gc_runs_total", "Completed garbage collections.",
			func(s stats) float64 {
				return float64(s.Collections.Runs)
			}),
		counter("underlay_gc_seconds_total", "Total time of garbage collections.",
			func(s stats) float64 {
				return s.Collections.Took.Seconds()
			}),
		counter("underlay_gc_freed_bytes_total", "Size of the blocks removed by garbage collections.",
			func(s stats) float64 { return float64(s.Collections.Freed) }),
		gauge("underlay_disk_size_bytes", "Size of the file system of the data directory.",
			func(s stats) float64 { return float64(s.Disk.Size) }),
		gauge("underlay_disk_free_bytes", "Free space in that file system for this program.",
			func(s stats) float64 { return float64(s.Disk.Free) }),
	}
}
