package mover

import (
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

const (
	// Rounds without work follow each other after growing pauses. The first ones find the writes that
	// were decided before a change of the members, and committed after it.
	firstPause = 2 * time.Second
	lastPause  = time.Hour
	// blockedPause replaces lastPause while pins wait for space.
	blockedPause = 30 * time.Second
	// interruptPause is the least time between two rounds that are cut short for a bucket or a name.
	interruptPause = time.Minute
	// pauseFactor is the least pause after a round without work, as a multiple of the time that it
	// took to read the pins.
	pauseFactor = 10
)

// stage is the kind of a round. A stage begins when the one before it finds nothing to do.
type stage int

const (
	stageCopies stage = iota // see placement.Goal
	stageSpread
	stageLevel
	stageListed // only on request: levels the bytes that the pinset lists, without a tolerance
)

// schedule says when the next round begins, and of which stage.
type schedule struct {
	due   time.Time
	stage stage

	signature string        // ClusterState.signature at the last restart
	uneven    bool          // the disks were uneven at the last check between rounds
	began     time.Time     // when the last round began
	scanTime  time.Duration // how long the last pass over all pins took
	idle      int           // rounds without work in a row

	policy      uint64    // the policy revision that last caused a restart
	interrupted time.Time // when a policy change last caused a restart
	// appliedPolicy is the policy revision of the last round without work. A new leader assumes that
	// its predecessor has applied the policy, and starts with the revision of its first round.
	appliedPolicy uint64
}

// restartOnChange starts over if the cluster state has changed, and reports whether it did. A round
// may first work for as long as its planning took, so that a flapping member cannot stop all work.
func (s *schedule) restartOnChange(signature string, now time.Time) (restarted bool) {
	if signature == s.signature || now.Before(s.began.Add(2*s.scanTime)) {
		return false
	}
	s.signature = signature
	s.restart(now)
	return true
}

// restartOnFill starts over if the disks have become uneven or level. It is not called during a
// round, which must move the remaining versions of a family even if the first has levelled the
// disks.
func (s *schedule) restartOnFill(uneven bool, now time.Time) {
	if uneven != s.uneven && !now.Before(s.began.Add(2*s.scanTime)) {
		s.uneven = uneven
		s.restart(now)
	}
}

// restartOnPolicy is restartOnChange for the copies of buckets and names. Any owner may change
// them, so they rarely interrupt other work.
func (s *schedule) restartOnPolicy(revision uint64, now time.Time,
	betweenRounds bool) (restarted bool) {
	if revision == s.policy || now.Before(s.began.Add(pauseFactor*s.scanTime)) {
		return false
	}
	resting := betweenRounds && s.stage == stageCopies
	if !resting && now.Before(s.interrupted.Add(interruptPause)) {
		return false
	}
	s.policy, s.interrupted = revision, now
	s.restart(now)
	return true
}

func (s *schedule) restart(due time.Time) {
	s.due = due
	s.stage = stageCopies
	s.idle = 0
}

// awaitMeasurement returns the pause of a later stage that waits for the members' figures. That may
// take long, so the first stage is repeated meanwhile.
func (s *schedule) awaitMeasurement(now time.Time) time.Duration {
	if now.Sub(s.began) > max(blockedPause, pauseFactor*s.scanTime) {
		s.stage = stageCopies
	}
	return reportLag / 4
}

// backOff pauses after the last stage.
func (s *schedule) backOff(now time.Time, blocked bool) {
	longest := lastPause
	if blocked {
		longest = blockedPause
	}
	s.due = now.Add(max(syncs.Backoff(firstPause, longest, s.idle), pauseFactor*s.scanTime))
	s.stage = stageCopies
	s.idle++
}

// tokenBucket bounds the bytes per second. A large pin makes the balance negative.
type tokenBucket struct {
	bytes float64
	at    time.Time
}

// refill returns how long it takes until bytes may be spent. A rate of 0 is no limit.
func (b *tokenBucket) refill(rate uint64, now time.Time) time.Duration {
	perSecond := float64(rate)
	b.bytes = min(perSecond, b.bytes+perSecond*now.Sub(b.at).Seconds())
	b.at = now
	if rate == 0 {
		b.bytes = 0
	}
	if b.bytes >= 0 {
		return 0
	}
	return time.Duration(-b.bytes/perSecond*float64(time.Second)) + time.Millisecond
}
