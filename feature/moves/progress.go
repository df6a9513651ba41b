package moves

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/disk"
)

// The record of a move lists at most maxListed problems and as many notes and warnings. The texts
// of a problem are cut to textBytes.
const (
	maxListed = 10
	textBytes = 250
)

// update changes the record of the run, which is saved every second.
func (r *run) update(f func(*move)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.record)
}

// count increments the given counter in the move's record. If known is true, the cluster already
// had the item, and the record's count of such items is incremented too.
func (r *run) count(field *int, known bool) {
	r.update(func(m *move) {
		*field++
		if known {
			m.Known++
		}
	})
}

func (r *run) countBytes(bytes int) { r.update(func(m *move) { m.Bytes += uint64(bytes) }) }

func (r *run) note(format string, args ...any) {
	r.update(func(m *move) {
		text := truncate(fmt.Sprintf(format, args...), 2*textBytes)
		listed, warnings := m.remarks()
		if strings.HasPrefix(text, warningPrefix) {
			listed = warnings
		}
		if len(listed) < maxListed && !slices.Contains(m.Notes, text) {
			m.Notes = append(m.Notes, text)
		}
	})
}

// warn records a result that can break an application. Unlike a problem, it fails no command.
func (r *run) warn(format string, args ...any) { r.note(warningPrefix+format, args...) }

// missingError is the error for content with missing blocks.
type missingError struct{ error }

var errUnheld = errors.New("no reachable peer has all its blocks")

// fatalError is an error that aborts the move, because every further item would fail too.
type fatalError struct{ error }

// report records an item as a problem if err is not nil. It returns an error only if the move must
// end: after a fatal error, or when ctx has ended.
func (r *run) report(ctx context.Context, what, name string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil || errors.As(err, new(fatalError)) {
		return err
	}
	p := problem{What: what, Name: name, Reason: disk.NameUser(err).Error(),
		Incomplete: errors.As(err, new(missingError))}
	r.update(func(m *move) {
		r.problems.Add(p)
		if p.Incomplete {
			m.Incomplete++
		} else {
			m.Refused++
		}
		if len(m.Problems) < maxListed {
			p.What = truncate(what, textBytes)
			p.Name = truncate(name, textBytes/2)
			p.Reason = truncate(p.Reason, textBytes)
			m.Problems = append(m.Problems, p)
		}
	})
	return nil
}

// truncate truncates a text to the given number of bytes, and appends an ellipsis if it did.
func truncate(text string, bytes int) string {
	if len(text) <= bytes {
		return text
	}
	return strings.ToValidUTF8(text[:bytes], "") + "…"
}
