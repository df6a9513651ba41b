package movescli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// followMove shows the progress of a move until it ends.
func followMove(ctx context.Context, s *cli.Session, id string) error {
	var m api.MoveStatus
	shown := "" // the state and the progress at the previous poll
	poll := func() (done bool, err error) {
		wasDown := m.PeerDown
		m, err = s.API.Move(ctx, id)
		if err != nil || m.Ended() {
			return true, err
		}
		if m.PeerDown && !wasDown {
			s.Note("%s is down; the move continues when it is back", cli.Printable(m.PeerName))
		}
		text := human.Move(m)
		s.Progress.Show(m.State, 0, 0, text)
		if s.JSON && m.State+text != shown {
			err = s.PrintJSON(m)
		}
		shown = m.State + text
		return false, err
	}
	err := cli.Follow(ctx, cli.FastPoll, poll)
	if errors.Is(err, context.DeadlineExceeded) {
		// Repeat the request with the expired ctx, to get the usual error text and exit code of a
		// timeout.
		_, err = poll()
	}
	if err == nil {
		return showMove(ctx, s, m)
	}
	if shown != "" && s.OutputError() == nil {
		s.Note("the move continues while its peer is up; \"underlay moves --stop %s\" stops it", id)
	}
	return err
}

// showMove prints the result with all problems, and returns an error unless everything has moved.
func showMove(ctx context.Context, s *cli.Session, m api.MoveStatus) error {
	left := m.Incomplete + m.Refused
	if left > len(m.Problems) {
		m.Problems = nil
		if err := s.API.MoveProblems(ctx, m.ID, func(p api.MoveProblem) error {
			m.Problems = append(m.Problems, p)
			return nil
		}); err != nil {
			return err
		}
	}
	var lines, items []string
	for _, p := range m.Problems {
		lines = append(lines, cli.Printable(cli.JoinWords(p.Kind()+":", p.What, p.Name)+": "+p.Reason))
		items = append(items, cli.Printable(p.What))
	}
	lines = append(lines, m.Title()+": "+human.Move(m))
	err := s.Result(m, strings.Join(items, "\n"), strings.Join(lines, "\n"))
	for _, note := range m.Notes {
		s.Note("%s", cli.Printable(note))
	}
	for _, warning := range m.Warnings {
		s.Warn("WARNING: %s", cli.Printable(warning))
	}
	switch {
	case m.State == api.MoveFailed:
		return errors.New(cli.Printable(m.Error))
	case m.State == api.MoveStopped:
		return errors.New("the move was stopped; repeating its command continues it")
	case left > 0:
		return fmt.Errorf("%s incomplete or refused", human.Plural(left, "item"))
	}
	return err
}

func movesCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "moves [ID]",
		Short: "List adoptions and exports, or follow or stop one",
	}
	stop := cmd.Flags().Bool("stop", false, "stop the move; what has been copied stays")
	return g.WithSession(cmd, stop, func(ctx context.Context, s *cli.Session, args []string) error {
		switch {
		case *stop && len(args) == 0:
			return cli.Usagef("--stop needs the ID of a move")
		case *stop:
			m, err := s.API.StopMove(ctx, args[0])
			if err != nil {
				return err
			}
			return s.Result(m, m.ID, m.Title()+": "+m.State)
		case len(args) == 1:
			return followMove(ctx, s, args[0])
		}
		all, err := s.API.Moves(ctx)
		if err != nil {
			return err
		}
		s.BeginTable("ID", "PEER", "STATE", "UPDATED", "MOVE", "PROGRESS")
		for _, m := range all {
			s.Row(m, m.ID, m.ID, m.PeerName, m.State, human.Ago(m.Updated, time.Now()), m.Title(),
				human.Move(m))
		}
		return nil
	})
}
