package mirrorscli

import (
	"context"
	"fmt"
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
	all, _ := s.API.Mirrors(ctx) // on an error, no mirrors are listed
	var lines []string
	for _, m := range all {
		refreshed := "never refreshed"
		if !m.Refreshed.IsZero() {
			refreshed = "refreshed " + human.Ago(m.Refreshed, time.Now())
		}
		lines = append(lines, "Mirror  "+stateText(m)+"; "+refreshed)
		lines = appendProblem(lines, m.Problem)
		for _, note := range human.MirrorNotes(m) {
			lines = append(lines, "        Note: "+cli.Printable(note))
		}
	}
	lines = append(lines, listLines(ctx, s)...)
	return cli.Status{Content: cli.StatusSection{Lines: lines, Fields: statusFields{all}}}
}

// listLines describes the published lists.
func listLines(ctx context.Context, s *cli.Session) (lines []string) {
	lists, _ := s.API.PublishedLists(ctx)
	if len(lists) == 0 {
		return nil
	}
	accounts := s.AccountNames(ctx)
	for _, l := range lists {
		line := fmt.Sprintf("List    %s publishes %s of the account %s", l.Label,
			human.Plural(l.Pins, "pin"), cli.AccountCell(accounts, l.Selection.Account))
		if l.LeftOut > 0 {
			line += ", and leaves out " + human.Plural(l.LeftOut, "pin") + " of other accounts"
		}
		lines = appendProblem(append(lines, cli.Printable(line)), l.Problem)
	}
	return lines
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
	text := fmt.Sprintf("%s is %s: %s", m.Name, m.State, human.MirrorTotals(m))
	if m.Holes != nil {
		text += "; " + human.Plural(m.Holes.Count, "block") + " not found"
	}
	return cli.Printable(text)
}

// printNotes prints the notes of a mirror on standard error.
func printNotes(s *cli.Session, m api.Mirror) {
	for _, note := range human.MirrorNotes(m) {
		s.Note("%s", cli.Printable(m.Name+": "+note))
	}
}
