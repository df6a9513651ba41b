package api

// Replication has the cluster's settings for the number of copies and for transfers of pins.
type Replication struct {
	// Copies is the default for pins, buckets and names that have no number of their own.
	Copies CopyRange `json:"copies"`
	// Balance reports whether pins are transferred from fuller to emptier members.
	Balance bool `json:"balance"`
	// BalanceRate bounds those transfers, and DrainRate those of drains and for missing copies. Both
	// are in bytes per second; 0: no limit.
	BalanceRate uint64 `json:"balance_rate"`
	DrainRate   uint64 `json:"drain_rate"`
}

// CopyRange is the least and the greatest number of holders. Both are -1 for every peer.
type CopyRange struct {
	Min int `json:"min"`
	Max int `json:"max"`
}

// ReplicationChange changes the fields of Replication that it sets.
type ReplicationChange struct {
	Copies      *CopyRange `json:"copies,omitempty"`
	Balance     *bool      `json:"balance,omitempty"`
	BalanceRate *uint64    `json:"balance_rate,omitempty"`
	DrainRate   *uint64    `json:"drain_rate,omitempty"`
}
