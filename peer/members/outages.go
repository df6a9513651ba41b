package members

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/disk"
)

// This file records when members were away, as seen by one peer.
//
// Promise: the log has a bounded size and survives restarts. After a start it also contains the
// period in which this peer itself was down. Not promised: outages shorter than OutageGrace.

const (
	// OutageGrace is how long an absence must last to count as an outage.
	OutageGrace = 5 * time.Second
	// maxOutages bounds the number of outages in the log.
	maxOutages = 500
	// touchEvery is how often the log file's modification time is updated. After a restart, that time
	// shows when this peer last ran.
	touchEvery = 10 * time.Second
)

// outage is an entry in the log's file.
type outage struct {
	// Peer is the ID of the absent member, or empty for a period without a leader.
	Peer string    `json:"peer"`
	From time.Time `json:"from"`
	// To is the end of the outage, or zero while the outage lasts.
	To time.Time `json:"to,omitzero"`
}

// OutageLog is a log of outages. Its methods may be called from any goroutine.
type OutageLog struct {
	path string

	mu sync.Mutex
	// all has the recorded outages, oldest first.
	all []outage
	// since has the start of each current absence that is still shorter than OutageGrace, by peer ID.
	since   map[string]time.Time
	touched time.Time
	// unsaved is set while the log has changes that are not saved in its file.
	unsaved bool
}

// OpenOutageLog reads the log from a file, which may be absent. The time since the file's last
// modification is added as an outage of this peer (self), if it is at least OutageGrace. It writes
// nothing, so a peer also starts on a full disk.
func OpenOutageLog(path, self string, now time.Time) (*OutageLog, error) {
	l := &OutageLog{path: path, since: make(map[string]time.Time), touched: now}
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		l.unsaved = true
		return l, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open the outage log: %w", err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("open the outage log: %w", err)
	}
	if json.Unmarshal(text, &l.all) != nil {
		// Discard a damaged log, because it is not important enough to keep the peer from starting.
		l.all = nil
	}
	last := info.ModTime()
	for i := range l.all {
		if l.all[i].To.IsZero() {
			// An outage that was ongoing when this peer stopped is recorded as ending at that time.
			l.all[i].To = last
		}
	}
	if now.Sub(last) >= OutageGrace {
		l.add(outage{Peer: self, From: last, To: now})
	}
	l.unsaved = true
	return l, nil
}

// Note updates the log with the current absences. The list away has the IDs of the absent members,
// and an empty string while there is no leader.
func (l *OutageLog) Note(now time.Time, away []string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := l.unsaved
	for i := range l.all {
		if o := &l.all[i]; o.To.IsZero() && !slices.Contains(away, o.Peer) {
			o.To = now
			changed = true
		}
	}
	maps.DeleteFunc(l.since, func(who string, _ time.Time) bool { return !slices.Contains(away, who) })
	for _, who := range away {
		if l.hasOpenOutage(who) {
			continue
		}
		since, known := l.since[who]
		if !known {
			l.since[who] = now
		} else if now.Sub(since).Round(time.Second) >= OutageGrace { // ticks are not exact
			delete(l.since, who)
			l.add(outage{Peer: who, From: since})
			changed = true
		}
	}
	if changed {
		l.touched = now
		return l.save()
	}
	if now.Sub(l.touched) < touchEvery {
		return nil
	}
	l.touched = now
	return os.Chtimes(l.path, now, now)
}

// hasOpenOutage reports whether a member has an ongoing outage. The ID "" means that there is no
// leader.
func (l *OutageLog) hasOpenOutage(who string) bool {
	return slices.ContainsFunc(l.all, func(o outage) bool {
		return o.Peer == who && o.To.IsZero()
	})
}

func (l *OutageLog) add(o outage) {
	l.all = append(l.all, o)
	l.all = l.all[max(0, len(l.all)-maxOutages):]
}

func (l *OutageLog) save() error {
	text, err := json.Marshal(l.all)
	if err != nil {
		return fmt.Errorf("encode the outage log: %w", err)
	}
	err = disk.WritePrivate(l.path, text)
	l.unsaved = err != nil
	return err
}

// All returns the recorded outages, oldest first.
func (l *OutageLog) All() []api.Outage {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []api.Outage
	for _, o := range l.all {
		all = append(all, api.Outage{Peer: o.Peer, From: o.From, To: o.To})
	}
	return all
}
