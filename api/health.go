package api

import "time"

// Vitals is a peer's report on its own health. It is cheap to produce, even with many pins.
type Vitals struct {
	ID      string            `json:"id"`
	Name    string            `json:"name"`
	Version string            `json:"version"`
	Tags    map[string]string `json:"tags,omitempty"` // its configured tags, such as its zone
	Edge    bool              `json:"edge,omitempty"` // it neither votes nor holds pins
	Started time.Time         `json:"started"`        // start of the process

	Consensus ConsensusVitals `json:"consensus"`
	Disk      DiskVitals      `json:"disk"`
	Memory    MemoryVitals    `json:"memory"`
	Pins      PinVitals       `json:"pins"`

	// CopiesSetting is the number of copies in the peer's settings, which may not be in use.
	CopiesSetting *CopyRange `json:"copies_setting,omitempty"`

	// Upgrade is nil outside a cluster. An overview has it once for all peers.
	Upgrade *Upgrade `json:"upgrade,omitempty"`

	// Transfers is set on the leader, once it has counted the pins.
	Transfers *Transfers `json:"transfers,omitempty"`

	// Public is the node's state in the public IPFS network; nil: it does not join that network.
	Public *PublicVitals `json:"public,omitempty"`

	// Gateway is the URL of the peer's gateway. Its host is 0.0.0.0 if it listens on all
	// addresses.
	Gateway string `json:"gateway,omitempty"`

	// Traffic is nil unless the peer limits its traffic to outsiders.
	Traffic *TrafficVitals `json:"traffic,omitempty"`

	// Cold is nil without the setting storage.cold. With it, Disk describes all of the peer's
	// content, and the space that storage.cold_max and the place allow.
	Cold *ColdVitals `json:"cold,omitempty"`

	// SetAside lists directories of consensus data from before this peer rejoined as a new member. The
	// data is damaged or, with ForeignMark in the name, holds changes that the cluster has lost.
	SetAside []string `json:"set_aside,omitempty"`

	// Apart has a sentence about each configured peer that is not in the cluster.
	Apart []string `json:"apart,omitempty"`

	// Unmet lists, by name, the peers whose IPFS nodes this peer's node cannot reach.
	Unmet []string `json:"unmet,omitempty"`

	// Expiring lists the certificates that expire within two weeks and are not being renewed.
	Expiring []Certificate `json:"expiring,omitempty"`

	// Uncertified lists the gateway's hosts without a valid certificate from its authority.
	Uncertified []string `json:"uncertified,omitempty"`

	// SecretDiffers reports that the secret in the peer's settings is not the one in use.
	SecretDiffers bool `json:"secret_differs,omitempty"`

	// FaultyBuckets names the buckets with a stored setting that cannot be applied.
	FaultyBuckets []string `json:"faulty_buckets,omitempty"`

	// FailingMirrors names the mirrors with a problem.
	FailingMirrors []string `json:"failing_mirrors,omitempty"`
	// CrowdedMirrors names the mirrors whose dropped or outdated pieces keep current content out.
	CrowdedMirrors []string `json:"crowded_mirrors,omitempty"`
	// PartialMirrors counts the mirrors that lack a part of their source.
	PartialMirrors int `json:"partial_mirrors,omitempty"`

	// FailingLists names the published lists that cannot be kept current.
	FailingLists []string `json:"failing_lists,omitempty"`

	// Volunteer reports that the peer's settings name a source to mirror.
	Volunteer bool `json:"volunteer,omitempty"`

	// Backup is nil if the peer does not know. An overview merges these into [Overview.Backup].
	Backup *BackupVitals `json:"backup,omitempty"`

	// Purges is set on the leader, if its settings name a CDN.
	Purges *PurgeVitals `json:"purges,omitempty"`
}

// PurgeVitals describes the purges that the CDN has not confirmed.
type PurgeVitals struct {
	Waiting int `json:"waiting"`
	// Longest is the time that the oldest purge has waited for this leader, in seconds.
	Longest float64 `json:"longest"`
	// Failures has the errors of the last calls to the hook and to Cloudflare, if they failed.
	Failures []string `json:"failures,omitempty"`
}

// BackupVitals sums up the backups with content. It names no destination and no cause of a failure;
// [Backups] has those, for administrators.
type BackupVitals struct {
	// Destination reports that the peer has the setting backup.to. In an overview, any member has.
	Destination bool `json:"destination"`
	// Every is the time between two backups, in seconds; 0: no destination, or only on request.
	Every float64 `json:"every"`
	// Complete is the time of the state in the last complete backup; zero: there is none.
	Complete time.Time `json:"complete,omitzero"`
	// Incomplete reports that the latest snapshot is not complete, see [Snapshot].
	Incomplete bool `json:"incomplete,omitempty"`
	Failing    bool `json:"failing,omitempty"` // the last backup has failed
	Running    bool `json:"running,omitempty"` // a backup is running
	// Advanced is the last progress of the latest job, if that is a running or successful backup.
	Advanced time.Time `json:"advanced,omitzero"`
	// Lost counts the pins, trees of files and snapshots that the last check could not read.
	Lost int `json:"lost,omitempty"`
	// OwnDisk and OldSecret are those of [Backups].
	OwnDisk   string `json:"own_disk,omitempty"`
	OldSecret bool   `json:"old_secret,omitempty"`
	// Filling reports that the holders are fetching the content of a restore.
	Filling bool `json:"filling,omitempty"`
	// Unreadable reports that a member cannot read the source of a running restore.
	Unreadable bool `json:"unreadable,omitempty"`
	// Trial reports that the cluster is the trial of a restore, and makes no backups.
	Trial bool `json:"trial,omitempty"`
}

// Advancing reports whether a long backup explains the age of the last complete one. It has made
// progress within one interval, and the backup before it was neither incomplete nor a failure.
func (b BackupVitals) Advancing(now time.Time) bool {
	return !b.Failing && !b.Incomplete && now.Sub(b.Advanced).Seconds() <= max(b.Every, 600)
}

// Certificate says when a TLS certificate expires.
type Certificate struct {
	Use  string    `json:"use"`  // one of the Cert constants
	Name string    `json:"name"` // of the file, or the gateway's host
	End  time.Time `json:"end"`
}

// Uses of a Certificate.
const (
	CertAPI      = "api"       // api.tls_cert
	CertClientCA = "client_ca" // the last authority in api.tls_client_ca to expire
	CertGateway  = "gateway"   // from ACME
)

// ForeignMark appears in the names of directories holding changes that the cluster has lost,
// because disks were restored from earlier copies.
const ForeignMark = ".foreign-"

// PublicVitals is a node's state in the public IPFS network.
type PublicVitals struct {
	Known int `json:"known"` // outside nodes that it can ask for content; 0 while none is connected
	// Waiting counts the pins, trees of files and unpinned blocks that are not announced yet.
	Waiting int `json:"waiting,omitempty"`
	Overdue int `json:"overdue,omitempty"` // pins that it has failed to announce in time
	// Unpublished counts the names whose current version no outside node has stored yet.
	Unpublished int `json:"unpublished,omitempty"`
	// Check is nil until the peer has had content to check.
	Check *SelfCheck `json:"check,omitempty"`
}

// SelfCheck is the result of a peer's latest attempt to fetch sample content as an outside node.
type SelfCheck struct {
	At      time.Time `json:"at"`
	Checked int       `json:"checked"`           // size of the sample
	Failure string    `json:"failure,omitempty"` // the kind of content that failed, and the reason
}

// ConsensusVitals is a peer's consensus state.
type ConsensusVitals struct {
	Leader string `json:"leader"` // its ID; empty while there is none
	Term   uint64 `json:"term"`
	Voter  bool   `json:"voter"`
	Spare  bool   `json:"spare,omitempty"` // as in Consensus
	// Applied is the last applied log entry that holds operations.
	Applied uint64 `json:"applied"`
	// LastContactMs is the time since the leader's last message; negative if there never was one.
	LastContactMs int64 `json:"last_contact_ms"`
	// Waiting lists, on the leader, the new members that have caught up but have no vote, with the
	// reasons.
	Waiting map[string]string `json:"waiting,omitempty"`
	// Chosen reports that the peer leads by an operator's command, which stops automatic transfers.
	Chosen bool `json:"chosen,omitempty"`
	// StepDowns counts how often late heartbeats have made the peer step down in the last ten minutes.
	StepDowns int `json:"step_downs,omitempty"`
}

// DiskVitals is the size of the node's repository, and how much it may grow.
type DiskVitals struct {
	Used uint64 `json:"used"`
	Free uint64 `json:"free"`
	// Garbage estimates the part of Used that no pin or file needs. It is freed on demand.
	Garbage uint64 `json:"garbage,omitempty"`
	// Cached is the part of Free that caches blocks for the gateway. They are evicted on demand.
	Cached uint64 `json:"cached"`
	// Damaged is the number of damaged or lost blocks that no other peer has sent yet.
	Damaged uint64 `json:"damaged"`
	// Repaired is the number of damaged or lost blocks that were replaced since the peer started.
	Repaired uint64 `json:"repaired,omitempty"`
	// FullIn is the number of seconds until the disk is full, at the growth rate of the last few days;
	// 0: unknown or never.
	FullIn int64 `json:"full_in"`
	// Verified is when the last check of all blocks on the disk ended; zero: unknown, or never.
	Verified time.Time `json:"verified,omitzero"`
}

// Room returns the bytes that pins and files may still take.
func (d DiskVitals) Room() uint64 { return d.Free + d.Garbage }

// Fill returns the share of the space that pins and files need, from 0 to 1.
func (d DiskVitals) Fill() float64 {
	return float64(d.Used-min(d.Used, d.Garbage)) / float64(max(1, d.Used+d.Free))
}

// MemoryVitals is the process's memory use and its limit; 0 means no limit.
type MemoryVitals struct {
	Used  uint64 `json:"used"`
	Limit uint64 `json:"limit"`
}

// PinVitals counts the cluster's pins, and those that this peer still has to fetch.
type PinVitals struct {
	Total   uint64 `json:"total"`
	Queued  int    `json:"queued"`
	Pinning int    `json:"pinning"`
	Failed  int    `json:"failed"`
	// Faulty counts the Failed pins with another cause than missing content, such as a full disk.
	Faulty int `json:"faulty,omitempty"`
	// Scanning: the peer is comparing its content with the pinset, and may not have found all missing
	// pins yet.
	Scanning bool `json:"scanning"`
}

// BlockCheck is the progress of a check of a peer's blocks.
type BlockCheck struct {
	Peer    string `json:"peer"`    // its ID
	Checked int64  `json:"checked"` // bytes
	Total   int64  `json:"total"`
	Damaged int64  `json:"damaged"` // blocks that are damaged or lost now
	// Repaired is the number of damaged or lost blocks that were replaced during the check.
	Repaired int64 `json:"repaired,omitempty"`
}

// Links lists the connections of a peer and its node by peer ID.
type Links struct {
	Peers []string `json:"peers"` // the other members on the private network
	Node  string   `json:"node"`  // the ID of the peer's node
	Swarm []string `json:"swarm"` // all connections of the node
}
