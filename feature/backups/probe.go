package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/link"
)

// This file asks the members which snapshots they see at a location, and chooses the members that
// read or write them.

const (
	// probeTimeout is the timeout for a probe of a member's destination. listTimeout is that
	// member's own timeout for listing the destination.
	probeTimeout, listTimeout = 20 * time.Second, 18 * time.Second
	// maxProbes bounds the concurrent listings of destinations, and thus the threads that a hanging
	// mount can block.
	maxProbes = 256
	// throttleTimeout is how long a job waits to start while its destination asks to slow down.
	throttleTimeout = 5 * time.Minute
)

var (
	errThrottled     = errors.New("the destination asks to slow down")
	errSnapshotsGone = errors.New("no peer sees them any more")
)

// snapshotQuery asks a member for the latest snapshot at a location.
type snapshotQuery struct {
	Where    location `json:"where"`
	Snapshot string   `json:"snapshot,omitempty"` // a prefix of the snapshot's ID
}

// probeResult is a member's report on a destination, in reply to a snapshotQuery.
type probeResult struct {
	Place  string `json:"place,omitempty"`  // empty: the member has no destination
	Latest string `json:"latest,omitempty"` // the ID of the latest matching snapshot
	Error  string `json:"error,omitempty"`
	// Missing is set for a directory that does not exist. A backup may create it.
	Missing bool `json:"missing,omitempty"`
	OwnDisk bool `json:"own_disk,omitempty"` // see onOwnDisk
	Slow    bool `json:"slow,omitempty"`     // Error is errThrottled
}

// serveProbe lists a destination in reply to a member's query. The listing runs in a goroutine that
// is abandoned on timeout, because calls to a hanging mount cannot be cancelled.
func (b *Backups) serveProbe(ctx context.Context, q *snapshotQuery) (probeResult, error) {
	if b.activeProbes.Add(1) > maxProbes {
		b.activeProbes.Add(-1)
		return b.timedOutProbe(q), nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	seen := make(chan probeResult, 1)
	var slowed atomic.Bool
	go func() {
		defer b.activeProbes.Add(-1)
		seen <- b.probe(ctx, q, func(error) { slowed.Store(true) })
	}()
	s := b.timedOutProbe(q)
	select {
	case s = <-seen:
	case <-ctx.Done():
	}
	if s.Error != "" && slowed.Load() {
		s.Error, s.Slow = errThrottled.Error(), true
	}
	return s, nil
}

func (b *Backups) timedOutProbe(q *snapshotQuery) probeResult {
	return probeResult{Place: cmp.Or(q.Where.From, b.o.Settings().To), Error: "it does not answer"}
}

func (b *Backups) probe(ctx context.Context, q *snapshotQuery,
	waiting func(error)) (r probeResult) {
	f, place, err := b.open(ctx, q.Where, waiting)
	var ids []string
	if err == nil {
		ids, err = b.repositoryIn(f, place, "", ledger{}).IDs(ctx)
	}
	if err == nil && len(ids) == 0 {
		r.Missing, err = isMissing(ctx, f)
	}
	if r.Missing && folder.IsBucket(place) {
		err = errors.New("the bucket does not exist")
	}
	r.Place, r.OwnDisk = place, b.onOwnDisk(place)
	if err != nil && place != "" {
		r.Error = err.Error()
	}
	for _, id := range ids {
		if strings.HasPrefix(id, q.Snapshot) {
			r.Latest = id
		}
	}
	return r
}

// isMissing reports whether the directory or the bucket of a folder does not exist.
func isMissing(ctx context.Context, f folder.Folder) (bool, error) {
	_, err := f.List(ctx, "snapshots")
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return false, err
}

// missingError reports a directory that no member has.
func missingError(place string) error {
	return httperr.With(http.StatusNotFound, fmt.Errorf("%s does not exist on the machine of any "+
		"peer; mount it there, and let the peer's service read it", place))
}

// probeReply is a member's ID and name, with its report on a destination.
type probeReply = link.Reply[probeResult]

// probeMembers returns the members that can read a location, and those that did not respond. The
// former are sorted by their latest matching snapshot, newest first. This peer wins a tie.
func (b *Backups) probeMembers(ctx context.Context,
	q snapshotQuery) (usable, unreachable []probeReply, err error) {
	all, err := b.probeRPC.CallAll(ctx, &q)
	if err != nil {
		return nil, nil, err
	}
	failure := errNoDestination
	for _, w := range all {
		switch {
		case w.Err != nil:
			unreachable = append(unreachable, w)
			if w.ID == b.peer.ID() {
				failure = w.Err
			}
		case w.Value.Slow:
			failure = httperr.With(http.StatusServiceUnavailable, fmt.Errorf("%s: %w", w.Value.Place,
				errThrottled))
		case w.Value.Error != "":
			failure = httperr.With(http.StatusConflict, fmt.Errorf("%s cannot read %s: %s%s", w.Label(),
				w.Value.Place, w.Value.Error, q.Where.advice(w.Value.Place)))
		case w.Value.Place != "" && w.ID == b.peer.ID():
			usable = slices.Insert(usable, 0, w)
		case w.Value.Place != "":
			usable = append(usable, w)
		}
	}
	if len(usable) == 0 && failure == errNoDestination && len(unreachable) > 0 {
		failure = unreachableError("has a destination for backups", unreachable)
	}
	if len(usable) == 0 {
		return nil, unreachable, failure
	}
	slices.SortStableFunc(usable, func(x, y probeReply) int {
		return cmp.Or(cmp.Compare(y.Value.Latest, x.Value.Latest),
			cmp.Compare(x.Value.missingRank(), y.Value.missingRank()))
	})
	return usable, unreachable, nil
}

// missingRank is a sort key: 1 if the directory is missing on the member, and otherwise 0.
func (r probeResult) missingRank() int {
	if r.Missing {
		return 1
	}
	return 0
}

// unreachableError reports that no responding member has the snapshot, but an unreachable member
// may have it.
func unreachableError(has string, unreachable []probeReply) error {
	return httperr.With(http.StatusServiceUnavailable, fmt.Errorf(
		"%s does not answer, and no other peer %s; start it", unreachable[0].Label(), has))
}

// chooseReaders returns the members that can read the requested snapshot. That is the latest one
// whose ID begins with q.Snapshot.
func (b *Backups) chooseReaders(ctx context.Context, q snapshotQuery) ([]probeReply, error) {
	usable, unreachable, err := b.probeMembers(ctx, q)
	if err != nil {
		return nil, err
	}
	best := usable[0].Value
	switch {
	case best.Missing && len(unreachable) > 0:
		return nil, unreachableError("has "+best.Place, unreachable)
	case best.Missing:
		return nil, missingError(best.Place)
	case best.Latest == "" && q.Snapshot != "":
		return nil, httperr.With(http.StatusNotFound, fmt.Errorf(
			"%s has no snapshot %s; \"underlay backup ls\" lists the others", best.Place, q.Snapshot))
	case best.Latest == "":
		return nil, httperr.With(http.StatusNotFound, fmt.Errorf(
			"%s has no snapshot; name the place that has the folder \"snapshots\"", best.Place))
	}
	return slices.DeleteFunc(usable, func(w probeReply) bool { return w.Value.Latest != best.Latest }),
		nil
}

// chooseWriter returns the member that writes the next backup. It prefers the member that wrote the
// last one, because that member has the catalog. It fails if the destination has lost its
// snapshots.
func (b *Backups) chooseWriter(ctx context.Context, l ledger, takeOver bool) (probeReply, error) {
	usable, unreachable, err := b.probeMembers(ctx, snapshotQuery{})
	if err != nil {
		return probeReply{}, err
	}
	isLast := func(w probeReply) bool { return w.ID.String() == l.Writer }
	best := usable[0]
	// Prefer the last writer if it sees the latest snapshot.
	if i := slices.IndexFunc(usable, isLast); i >= 0 && usable[i].Value.Latest == best.Value.Latest {
		best = usable[i]
	}
	if best.Value.Latest != "" || takeOver {
		return best, nil
	}
	if i := slices.IndexFunc(unreachable, isLast); i >= 0 {
		return probeReply{}, httperr.With(http.StatusServiceUnavailable, fmt.Errorf(
			"only %s has the snapshots in %s, and it does not answer; start it, or begin anew on "+
				"another peer with \"underlay backup --take-over\"", unreachable[i].Label(), best.Value.Place))
	}
	// An empty destination may be a disk that is not mounted. The backup would then fill the disk
	// below the mount point.
	if samePlace(best.Value.Place, l.Place) {
		return probeReply{}, httperr.With(http.StatusConflict, fmt.Errorf("%s had the snapshots, and %w; "+
			"mount it, or begin anew with \"underlay backup --take-over\"", best.Value.Place,
			errSnapshotsGone))
	}
	return best, nil
}
