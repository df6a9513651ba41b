package api

import "time"

// ColdVitals is the state of a peer's cold packs. All sizes are in bytes.
type ColdVitals struct {
	Store    string `json:"store"`              // the ID of the peer's store, and its prefix in Place
	Place    string `json:"place"`              // storage.cold
	Endpoint string `json:"endpoint,omitempty"` // storage.s3_endpoint
	Max      uint64 `json:"max"`                // storage.cold_max, or less if Bounded
	// Bounded says that the size of the place's volume, or a quota that is used up, lowers Max.
	Bounded bool `json:"bounded,omitempty"`

	Bytes   uint64 `json:"bytes"`   // of the packs in the place
	Waiting uint64 `json:"waiting"` // of full packs that wait for their upload
	Retired uint64 `json:"retired"` // the part of Bytes that waits for deletion
	// DiskUsed is the content on the peer's disk, without the cache. It may grow to DiskMax.
	DiskUsed uint64 `json:"disk_used"`
	DiskMax  uint64 `json:"disk_max"`

	Listed time.Time `json:"listed,omitzero"` // the last complete listing of the place; zero: none
	// Doubt says why the peer's cold copies do not count now.
	Doubt string `json:"doubt,omitempty"`
	// Failure says why uploads or deletions fail, or are held back.
	Failure string `json:"failure,omitempty"`

	AbsentPacks   int  `json:"absent_packs,omitempty"`   // their objects are missing in the place
	ArchivedPacks int  `json:"archived_packs,omitempty"` // they are in an archive class of storage
	Expires       bool `json:"expires,omitempty"`        // a rule of the bucket will delete objects
	OtherDisk     bool `json:"other_disk,omitempty"`     // a copy of the peer's disk uses its store
	// Suspect says that damage was found in the store, and "verify --cold" has not passed since.
	Suspect bool `json:"suspect,omitempty"`

	// Unused lists the stores of this cluster in the place that no member uses, as of the
	// last search by any member.
	Unused []string `json:"unused,omitempty"`
}

// DiskIsClogged reports whether the disk is nearly full although no upload can free it: blocks with
// links and the index stay, or other files have filled the volume. c may be nil.
func (c *ColdVitals) DiskIsClogged() bool {
	return c != nil && c.DiskUsed-min(c.Waiting, c.DiskUsed) >= c.DiskMax/5*4
}

// Space returns Disk with all the space that the peer may use. That is more than Disk has while
// the peer cannot upload cold packs.
func (v Vitals) Space() DiskVitals {
	d := v.Disk
	// A measured Max varies with other files, so it may differ from Disk while uploads work.
	if c := v.Cold; c != nil && c.Bounded && c.Doubt == "" && c.Failure == "" {
		return d
	}
	if v.Cold != nil && d.Used+d.Free < v.Cold.Max && !v.Cold.DiskIsClogged() {
		d.Free, d.FullIn = v.Cold.Max-d.Used, 0
	}
	return d
}

// ColdStores is the response to GET /cold.
type ColdStores struct {
	Stores []ColdStore `json:"stores"` // sorted by place and ID
	// Errors has a sentence about each member or place whose stores are unknown.
	Errors []string `json:"errors,omitempty"`
}

// ColdStore describes the packs of one disk in a place.
type ColdStore struct {
	ID    string `json:"id"`
	Place string `json:"place"`
	State string `json:"state"` // one of the Store constants
	// Peer names the members that use the store, or else the peer that wrote it.
	Peer  string `json:"peer,omitempty"`
	Packs int    `json:"packs"`
	Bytes uint64 `json:"bytes"`
	// Active is the last time that a running peer used the store, within an hour; zero: unknown.
	Active time.Time `json:"active,omitzero"`
}

// States of a ColdStore.
const (
	StoreInUse   = "in_use"        // a member uses it
	StoreUnused  = "unused"        // it is of this cluster, and no member uses it
	StoreForeign = "other_cluster" // another cluster wrote it
	StoreRecent  = "recently_used" // no member uses it, but a peer has in the last three hours
	StoreUnknown = "unknown"       // it has no marker or token, or an absent peer may use it
)
