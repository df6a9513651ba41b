package api

import (
	"cmp"
	"slices"
	"time"
)

// Overview is the state of the cluster at one moment, as one peer sees it.
type Overview struct {
	At     time.Time      `json:"at"`
	Asked  string         `json:"asked"`  // the ID of the responding peer
	Leader string         `json:"leader"` // its ID; empty while there is none
	Term   uint64         `json:"term"`
	Pins   uint64         `json:"pins"`  // in the pinset
	Peers  []PeerOverview `json:"peers"` // all members, sorted by name
	// Copies counts the pins with too few reachable copies; nil: not counted yet.
	Copies *Copies `json:"copies,omitempty"`
	// Counts counts the pins by their progress; nil: not counted yet.
	Counts *PinCounts `json:"counts,omitempty"`
	// MayLose is nil while the copies are not counted.
	MayLose *Margin `json:"may_lose,omitempty"`
	Room    *Room   `json:"room,omitempty"`
	// Transfers is the progress of the transfers of pins between members; nil: not counted yet.
	Transfers *Transfers `json:"transfers,omitempty"`
	// Upgrade is nil if the responding peer is in no cluster.
	Upgrade *Upgrade `json:"upgrade,omitempty"`
	// Backup is nil if no responding member knows about backups with content.
	Backup  *BackupVitals `json:"backup,omitempty"`
	Alerts  []Alert       `json:"alerts"` // the worst first
	Verdict Verdict       `json:"verdict"`
}

// PeerOverview is the state of one member.
type PeerOverview struct {
	// The peer's latest report. Without one, only ID and name are set.
	Vitals
	Error string    `json:"error,omitempty"` // why it is unreachable now
	Seen  time.Time `json:"seen,omitzero"`   // time of the latest report; zero: never
	// Behind is the number of log entries that another peer has applied and this one has not.
	Behind uint64 `json:"behind"`
	// Waiting is the leader's reason why the peer has no vote although it has caught up.
	Waiting string `json:"waiting,omitempty"`
	// Draining reports that the peer's pins are moving to other members; see [Overview.Drain].
	Draining bool `json:"draining,omitempty"`
	// Counts is nil while the pins are not counted.
	Counts *PeerCounts `json:"counts,omitempty"`
	// ReachedBy has the IDs of the members that reach this peer, if the responding peer does not.
	ReachedBy []string `json:"reached_by,omitempty"`
	// Essential reports that the loss of this peer stops writes, whatever [Margin.Voters] says,
	// because the other voters do not reach each other.
	Essential bool `json:"essential,omitempty"`
	// Sick lists the peer's volumes that do not work. The peer then counts as down, and Error is set.
	Sick []SickVolume `json:"sick,omitempty"`
}

// Answers reports whether the peer is responding.
func (p PeerOverview) Answers() bool { return p.Error == "" }

// Label is the peer's name, or its ID if it has none.
func (p PeerOverview) Label() string { return cmp.Or(p.Name, p.ID) }

// Peer finds a member by its ID.
func (o Overview) Peer(id string) (PeerOverview, bool) {
	i := slices.IndexFunc(o.Peers, func(p PeerOverview) bool { return p.ID == id })
	if i < 0 {
		return PeerOverview{}, false
	}
	return o.Peers[i], true
}

// Drain finds the progress of a member's drain.
func (o Overview) Drain(id string) (Drain, bool) {
	if o.Transfers == nil {
		return Drain{}, false
	}
	i := slices.IndexFunc(o.Transfers.Drains, func(d Drain) bool { return d.Peer == id })
	if i < 0 {
		return Drain{}, false
	}
	return o.Transfers.Drains[i], true
}

// Answering counts the responding peers.
func (o Overview) Answering() (n int) {
	for _, p := range o.Peers {
		if p.Answers() {
			n++
		}
	}
	return n
}

// Unfinished sums up the pins that the responding peers do not hold yet. A pin counts once for each
// such peer.
func (o Overview) Unfinished() (sum PinVitals) {
	for _, p := range o.Peers {
		if !p.Answers() {
			continue
		}
		sum.Queued += p.Pins.Queued
		sum.Pinning += p.Pins.Pinning
		sum.Failed += p.Pins.Failed
		sum.Faulty += p.Pins.Faulty
		sum.Scanning = sum.Scanning || p.Pins.Scanning
	}
	return sum
}

// Copies counts pins by their reachable copies.
type Copies struct {
	// Away pins have no reachable copy, but an unreachable holder may have one.
	Away int `json:"away"`
	// Unproven counts the Away pins whose content the cluster has no record of, and for which a
	// reachable holder has asked all members in vain. They may never have been found.
	Unproven int `json:"unproven,omitempty"`
	// Incomplete pins have no complete copy, although all their holders respond.
	Incomplete int `json:"incomplete"`
	// Failed counts the Incomplete pins that a holder has failed to fetch.
	Failed int `json:"failed,omitempty"`
	// Lost counts the Failed pins whose content the cluster has seen.
	Lost int `json:"lost,omitempty"`
	// Single pins have one reachable copy.
	Single int `json:"single"`
	// BelowMinimum pins have fewer reachable copies than their minimum, and are not just being
	// pinned. They may be in the other counts too.
	BelowMinimum int `json:"below_minimum"`
}

// Alert describes a problem.
type Alert struct {
	// Grave means that the cluster, or a part of it, does not work.
	Grave  bool      `json:"grave"`
	Kind   string    `json:"kind"` // one of the Alert constants
	Text   string    `json:"text"`
	Repair string    `json:"repair"`         // how to fix it; empty: no action needed
	Peer   string    `json:"peer,omitempty"` // the ID of the peer with the problem
	Since  time.Time `json:"since,omitzero"` // zero: unknown
}

// Kinds of alerts.
const (
	AlertLeader      = "leader"      // there is no leader, or a peer cannot reach it
	AlertDown        = "down"        // a peer is not responding
	AlertVote        = "vote"        // a peer has no vote
	AlertPins        = "pins"        // a peer is missing pins, or all holders are
	AlertCopies      = "copies"      // pins have fewer copies than their minimum
	AlertDisk        = "disk"        // a disk is full, or will be
	AlertSick        = "sick"        // a volume hangs, refuses writes or is gone
	AlertSlow        = "slow"        // a voter's log is much slower than those of a majority
	AlertBlocks      = "blocks"      // blocks are damaged
	AlertPublic      = "public"      // a peer is cut off from the public network
	AlertUnfetchable = "unfetchable" // outside nodes cannot fetch a sample of the content
	AlertNodes       = "nodes"       // the IPFS nodes of peers cannot reach each other
	AlertNames       = "names"       // running members have the same name
	AlertSetAside    = "setaside"    // damaged data was set aside
	AlertBehind      = "behind"      // a peer has not applied the latest changes
	AlertExpiry      = "expiry"      // a certificate expires soon
	AlertHTTPS       = "https"       // a host of the gateway has no certificate
	AlertVersion     = "version"     // peers run different versions
	AlertBuckets     = "buckets"     // a bucket has a setting that cannot be applied
	AlertSecret      = "secret"      // a peer's settings do not have the current secret
	AlertRoom        = "room"        // the members together have little room for new content
	AlertZones       = "zones"       // copies share a zone, or may, although the members have several
	AlertSpread      = "spread"      // the loss of one node or zone would take the majority of voters
	AlertUnplaced    = "unplaced"    // pins have too few holders, and no member can take them
	AlertAdds        = "adds"        // adds need every peer, or more peers than answer
	AlertDrain       = "drain"       // a drain cannot finish
	AlertSettings    = "settings"    // the members' settings name different numbers of copies
	AlertMismatch    = "mismatch"    // another setting differs that must agree
	AlertSplit       = "split"       // a configured peer is not in the cluster, or a peer was refused
	AlertBackup      = "backup"      // backups are old, failing, damaged or unreadable; or a trial
	AlertPurge       = "purge"       // purges of the CDN fail or wait
	AlertLinks       = "links"       // running members cannot reach each other
	AlertElections   = "elections"   // late heartbeats cause many elections
	AlertMirrors     = "mirrors"     // a mirror or a published list has a problem
	AlertTraffic     = "traffic"     // a peer's allowance of traffic is low or spent
	AlertCold        = "cold"        // the place of a peer's cold packs has a problem
)

// Verdict summarizes the state of the cluster in words.
type Verdict struct {
	Grade string `json:"grade"` // one of the constants below
	Text  string `json:"text"`  // whether content is available
	Next  string `json:"next"`  // the effect of another failure, or the work in progress
}

// Grades of a Verdict.
const (
	Good = "good"
	Warn = "warn" // needs attention
	Bad  = "bad"  // something does not work
)
