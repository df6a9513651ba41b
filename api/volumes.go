package api

// SickVolume describes a part of a peer's data directory whose disk does not work.
type SickVolume struct {
	Volume string `json:"volume"` // one of the Volume constants
	Dir    string `json:"dir"`
	Fault  string `json:"fault"` // one of the Fault constants
}

// The parts of a data directory that a peer watches. They may share a disk.
const (
	VolumeLog   = "log"   // the log of the consensus
	VolumeState = "state" // the replicated state
	VolumePins  = "pins"  // the table of local pins
	VolumePacks = "packs" // the blocks and their index
)

// The faults of a volume.
const (
	FaultHung     = "hung"      // reads, writes or syncs do not return
	FaultReadOnly = "read-only" // writes fail, and not for lack of space
	FaultGone     = "gone"      // the directory has vanished under the running peer
)
