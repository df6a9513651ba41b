package repository

import "time"

// These types are stored, in destinations and in the replicated state. Package api explains the
// fields of its types for the same things.

// Summary describes a snapshot, see api.Snapshot.
type Summary struct {
	ID       string    `json:"id"`
	Taken    time.Time `json:"taken"`
	Roots    int       `json:"roots"`
	Bytes    uint64    `json:"bytes"`
	Written  uint64    `json:"written"`
	Lacking  int       `json:"lacking"`
	Complete bool      `json:"complete"`
	Error    string    `json:"error,omitempty"`

	Damaged        int    `json:"damaged,omitempty"`
	Archived       int    `json:"archived,omitempty"`
	Authentication string `json:"authentication,omitempty"`
	SecretMark     string `json:"secret_mark,omitempty"`
}

// PruneResult is the result of a prune, see api.Pruned.
type PruneResult struct {
	Snapshots int    `json:"snapshots"`
	Packs     int    `json:"packs"`
	Bytes     uint64 `json:"bytes"`
	Locked    int    `json:"locked,omitempty"`
}

// CheckResult is the result of a check, see api.BackupCheck.
type CheckResult struct {
	At        time.Time `json:"at"`
	Snapshots int       `json:"snapshots"`
	Packs     int       `json:"packs"`
	Damaged   int       `json:"damaged"`
	Lost      int       `json:"lost"`

	Incomplete       int  `json:"incomplete,omitempty"`
	LatestIncomplete bool `json:"latest_incomplete,omitempty"`
	Unauthenticated  int  `json:"unauthenticated,omitempty"`
}

// Problem is a damaged file or missing content, see api.BackupProblem.
type Problem struct {
	File     string `json:"file,omitempty"`
	Cid      string `json:"cid,omitempty"`
	Name     string `json:"name,omitempty"`
	Snapshot string `json:"snapshot,omitempty"`
	Reason   string `json:"reason"`
}
