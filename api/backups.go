package api

import "time"

// Backups describes the cluster's backups with content, as far as the cluster remembers them.
type Backups struct {
	// To is the destination in the responding peer's settings; empty: it has none.
	To string `json:"to"`
	// Every is the responding peer's time between two backups, in seconds; 0: only on demand.
	Every float64 `json:"every"`
	// Latest is the last snapshot that this cluster has made, and Complete the last complete one.
	Latest   *Snapshot `json:"latest,omitempty"`
	Complete *Snapshot `json:"complete,omitempty"`
	Place    string    `json:"place,omitempty"` // of Latest; the setting may have changed since
	// OwnDisk names the peer that has Latest on a disk of its own; empty: it is elsewhere.
	OwnDisk string `json:"own_disk,omitempty"`
	// OldSecret reports that Latest or Complete needs a secret from before a rotation.
	OldSecret bool `json:"old_secret,omitempty"`
	// Failure says why the last backup failed; empty: it did not.
	Failure      string    `json:"failure,omitempty"`
	FailingSince time.Time `json:"failing_since,omitzero"`
	// Check is the result of the last check, without its list of files.
	Check *BackupCheck `json:"check,omitempty"`
	// Job is the running job, or the last one.
	Job *BackupJob `json:"job,omitempty"`
	// Filling lists the restores whose content the holders are still fetching.
	Filling []Filling `json:"filling,omitempty"`
	// Trial reports that the cluster is the trial of a restore; nil: the peer knows no trials.
	Trial *bool `json:"trial,omitempty"`
}

// Snapshot is one backup in a destination.
type Snapshot struct {
	ID    string    `json:"id"`
	Taken time.Time `json:"taken"` // when the state was read
	Roots int       `json:"roots"` // pins and trees of files
	Bytes uint64    `json:"bytes"` // of the packs that it needs; snapshots share them
	// Written counts the bytes that this backup has added to the destination.
	Written uint64 `json:"written"`
	// Lacking counts the roots with blocks that are missing from the snapshot.
	Lacking int `json:"lacking"`
	// Complete means that the whole snapshot can be restored now, as far as the cluster knows. No
	// block is missing, no file is damaged or archived, and it is neither [Stripped] nor [Forged].
	Complete bool `json:"complete"`
	// Error says why the snapshot is unreadable. Only ID, Taken and Archived are set then.
	Error string `json:"error,omitempty"`

	// Damaged counts the snapshot's files that are missing or known to be damaged. Archived counts its
	// files in an archive class of storage.
	Damaged  int `json:"damaged,omitempty"`
	Archived int `json:"archived,omitempty"`
	// Authentication is one of the constants below; empty: unknown.
	Authentication string `json:"authentication,omitempty"`
	// SecretMark identifies the snapshot's secret without revealing it; empty: unknown.
	SecretMark string `json:"secret_mark,omitempty"`
}

// The results of authenticating a snapshot with the cluster's secrets.
const (
	Authentic       = "authentic"
	Unauthenticated = "none"         // as from release 0.4
	OtherSecret     = "other_secret" // the cluster has never had its secret
	Stripped        = "stripped"     // it has no authentication, but it should have one
	Forged          = "forged"       // it has changed since it was authenticated
)

// Snapshots is the response of POST /backups/snapshots.
type Snapshots struct {
	Place string     `json:"place"`
	All   []Snapshot `json:"snapshots"` // the oldest first
	// OwnDisk names the peer that has the place on a disk of its own; empty: it is elsewhere.
	OwnDisk string `json:"own_disk,omitempty"`
}

// Kinds of backup jobs.
const (
	JobBackup  = "backup"
	JobCheck   = "check"
	JobPrune   = "prune"
	JobRestore = "restore"
)

// BackupPlace names a destination.
type BackupPlace struct {
	// From is a directory on a member's machine, or s3://BUCKET/PREFIX; empty: the setting backup.to.
	From string   `json:"from,omitempty"`
	S3   S3Access `json:"s3,omitzero"`
}

// BackupRequest is the body of POST /backups/jobs.
type BackupRequest struct {
	Kind string `json:"kind"`
	// Only a check and a restore may name a place.
	BackupPlace
	// TakeOver lets a backup continue in a destination with snapshots of another cluster. It lets a
	// restore replace the backup's cluster, instead of beginning a trial.
	TakeOver bool `json:"take_over,omitempty"`
	// Purge makes a backup rewrite all packs with unused blocks, so that those blocks expire.
	Purge bool `json:"purge,omitempty"`
	// DryRun makes a prune or a restore report its changes without making them.
	DryRun bool `json:"dry_run,omitempty"`

	// The remaining fields are for a restore. Snapshot is the start of an ID; empty: the latest.
	Snapshot string      `json:"snapshot,omitempty"`
	Force    bool        `json:"force,omitempty"`
	PinsOnly bool        `json:"pins_only,omitempty"`
	Only     RestorePart `json:"only,omitzero"`
	// Unverified allows a snapshot that is stripped, forged, or authenticated with another secret.
	Unverified bool `json:"unverified,omitempty"`
	// AllowPublic allows a snapshot from before some buckets became private, which publishes them.
	AllowPublic bool `json:"allow_public,omitempty"`
	// Wait keeps the response open until the content has its minimum of copies. If it cannot get
	// them, the response ends with a failed job that says why.
	Wait bool `json:"wait,omitempty"`
}

// States of a backup job.
const (
	JobRunning = "running"
	JobDone    = "done"
	JobFailed  = "failed"
	JobStopped = "stopped"
)

// BackupJob is a backup, a check, a prune or a restore. A cluster runs one at a time.
type BackupJob struct {
	ID        string    `json:"id"`
	Kind      string    `json:"kind"`
	Scheduled bool      `json:"scheduled,omitempty"`
	Place     string    `json:"place"`
	Peer      string    `json:"peer"` // the ID of the member that runs it
	PeerName  string    `json:"peer_name"`
	State     string    `json:"state"`
	Started   time.Time `json:"started"`
	Updated   time.Time `json:"updated"`
	Step      string    `json:"step,omitempty"` // the current step, for people
	Read      uint64    `json:"read"`           // bytes of content, from the cluster or the packs
	Written   uint64    `json:"written"`        // bytes, to the destination
	Error     string    `json:"error,omitempty"`
	Status    int       `json:"status,omitempty"` // the HTTP status of Error
	Warning   string    `json:"warning,omitempty"`

	// Snapshot is the one that a backup has made, or a restore has used.
	Snapshot *Snapshot    `json:"snapshot,omitempty"`
	Pruned   *Pruned      `json:"pruned,omitempty"`
	Check    *BackupCheck `json:"check,omitempty"`
	Restored *Restored    `json:"restored,omitempty"`
	// Filling is set while a restore with Wait is waiting for the holders to fetch the content.
	Filling *Filling `json:"filling,omitempty"`
	// Problems has the first of ProblemCount problems. GET /backups/problems has all.
	Problems     []BackupProblem `json:"problems,omitempty"`
	ProblemCount int             `json:"problem_count"`
}

// Ended reports whether the job has stopped for good.
func (j BackupJob) Ended() bool { return j.State != JobRunning }

// Pruned counts the snapshots, packs and bytes that a prune has removed.
type Pruned struct {
	Snapshots int    `json:"snapshots"`
	Packs     int    `json:"packs"`
	Bytes     uint64 `json:"bytes"`
	// Locked counts the files that the destination's lock has kept. A later prune removes them.
	Locked int `json:"locked,omitempty"`
}

// BackupCheck is the result of reading a destination.
type BackupCheck struct {
	At        time.Time `json:"at"`
	Snapshots int       `json:"snapshots"`
	Packs     int       `json:"packs"`
	Damaged   int       `json:"damaged"` // files that are damaged or missing
	// Lost counts the pins, trees of files and snapshots that damaged files make unrestorable.
	Lost int `json:"lost"`

	// Incomplete counts the snapshots that are not complete. The latest one may be among them.
	Incomplete       int  `json:"incomplete,omitempty"`
	LatestIncomplete bool `json:"latest_incomplete,omitempty"`
	// Unauthenticated counts the snapshots of release 0.4, and those of another secret.
	Unauthenticated int `json:"unauthenticated,omitempty"`
}

// BackupProblem is a damaged file of a destination, or content missing from a snapshot, or both.
type BackupProblem struct {
	File     string `json:"file,omitempty"` // in the destination
	Cid      string `json:"cid,omitempty"`
	Name     string `json:"name,omitempty"`     // of the pin or the tree
	Snapshot string `json:"snapshot,omitempty"` // the latest one that is affected
	Reason   string `json:"reason"`
}

// Filling is a snapshot from which the members fetch content after a restore.
type Filling struct {
	Snapshot string    `json:"snapshot"`
	Place    string    `json:"place"`
	Since    time.Time `json:"since"`
	// Waiting says which members still need the snapshot, and why.
	Waiting string `json:"waiting,omitempty"`
	// Error is set while a member cannot read the snapshot.
	Error string `json:"error,omitempty"`
	// Lost counts the pins and trees of files with missing blocks because of damage. The members then
	// serve their intact blocks from the snapshot, until an operator stops that.
	Lost int `json:"lost,omitempty"`
}

// Settled reports whether the holders have all that they can get from a damaged snapshot.
func (f Filling) Settled() bool { return f.Lost > 0 && f.Waiting == "" }
