package mirrorscli

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// statusFields are the fields of "underlay status --json" about mirrors.
type statusFields struct {
	Mirrors []api.Mirror `json:"mirrors,omitempty"`
}

func status(ctx context.Context, s *cli.Session, o api.Overview) cli.Status {
	if o.Leader == "" {
		return cli.Status{}
	}
	all, _ := s.API.Mirrors(ctx) // on an error, as from a release before 0.6, no mirrors are listed
	var lines []string
	for _, m := range all {
		refreshed := "never refreshed"
		if !m.Refreshed.IsZero() {
			refreshed = "refreshed " + human.Ago(m.Refreshed, time.Now())
		}
		lines = append(lines, "Mirror  "+stateText(m)+"; "+refreshed)
		lines = appendProblem(lines, m.Problem)
	}
	lists, _ := s.API.PublishedLists(ctx)
	for _, l := range lists {
		lines = append(lines, fmt.Sprintf("List    %s publishes %s", l.Label,
			human.Plural(l.Pins, "pin")))
		lines = appendProblem(lines, l.Problem)
	}
	return cli.Status{Content: cli.StatusSection{Lines: lines, Fields: statusFields{all}}}
}

func appendProblem(lines []string, problem string) []string {
	if problem == "" {
		return lines
	}
	return append(lines, "        Problem: "+cli.Printable(problem))
}

// settingsText names a mirror with its source and its stored limit.
func settingsText(m api.Mirror) string {
	text := fmt.Sprintf("mirror %s keeps up to %s of %s", m.Name, human.Size(m.Max), m.Source)
	if m.Part != "" {
		text += ", beginning with part " + m.Part
	}
	return cli.Printable(text)
}

// stateText names a mirror with its state and its totals.
func stateText(m api.Mirror) string {
	text := fmt.Sprintf("%s is %s: %s", m.Name, m.State, holdingText(m))
	if m.Dropped.Pieces > 0 {
		text += ", and " + human.Size(m.Dropped.Bytes) + " that the source has dropped"
	}
	if m.Denied > 0 {
		text += "; " + human.Plural(m.Denied, "block") + " denied"
	}
	return cli.Printable(text)
}

// holdingText says how much of its source a mirror holds.
func holdingText(m api.Mirror) string {
	held := human.Size(m.Held.Bytes)
	switch {
	case m.Missing.Pieces > 0:
		return fmt.Sprintf("holds %s of about %s (%s)", held, human.Size(sourceBytes(m)), share(m))
	case m.Held.Pieces > 0:
		return fmt.Sprintf("holds %s (%s)", held, share(m))
	}
	return "holds nothing of the source"
}

// sourceBytes estimates the size of a source. A false size does not make it overflow.
func sourceBytes(m api.Mirror) uint64 {
	return m.Held.Bytes + min(m.Missing.Bytes, math.MaxUint64-m.Held.Bytes)
}

// share formats the held part of a source. It is 100% only if no piece is missing.
func share(m api.Mirror) string {
	switch {
	case m.Missing.Pieces > 0:
		percent := 100 * float64(m.Held.Bytes) / float64(max(sourceBytes(m), 1))
		return fmt.Sprintf("%d%%", min(int(percent), 99))
	case m.Held.Pieces > 0:
		return "100%"
	}
	return "-"
}
