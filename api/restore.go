package api

import "fmt"

// Restored is the response to POST /restore. A dry run reports the numbers that a restore would.
type Restored struct {
	Values  int `json:"values"`  // committed, besides the replication settings
	Pins    int `json:"pins"`    // committed
	Removed int `json:"removed"` // pins that were not in the backup
	// Warning names some of the unreadable records that the restore has met, if any.
	Warning string `json:"warning,omitempty"`
	// Trial reports that the cluster is a trial now, and leaves the original cluster alone.
	Trial bool `json:"trial,omitempty"`
	// Plan is set by a dry run only.
	Plan *RestorePlan `json:"plan,omitempty"`
}

// RestorePlan describes the effect of a restore on the things that the cluster has now.
type RestorePlan struct {
	Removes []RestoreItems `json:"removes,omitempty"` // they are not in the backup
	Reverts []RestoreItems `json:"reverts,omitempty"` // they return to their state in the backup
	// Keeps lists the things that no restore turns back, such as locks and denials.
	Keeps []RestoreItems `json:"keeps,omitempty"`
}

// RestoreItems are the things of one kind in a RestorePlan.
type RestoreItems struct {
	Kind     string   `json:"kind"` // in the plural, such as "buckets"
	Count    int      `json:"count"`
	Examples []string `json:"examples,omitempty"`
}

// RestorePart selects a part of a backup. At most one field is set.
type RestorePart struct {
	Name   string `json:"name,omitempty"` // the label of a published name
	Bucket string `json:"bucket,omitempty"`
	Pin    string `json:"pin,omitempty"` // a CID
	// Missing selects all claims that the cluster lacks, except expired claims and the claims of
	// resources or absent accounts.
	Missing bool `json:"missing,omitempty"`
}

// IsZero reports whether p selects the whole backup.
func (p RestorePart) IsZero() bool { return p == RestorePart{} }

// Key identifies the selected name, bucket or pin. It is the same in every release, so that one can
// resume the restore of another.
func (p RestorePart) Key() string { return fmt.Sprintf("{%q %q %q}", p.Name, p.Bucket, p.Pin) }
