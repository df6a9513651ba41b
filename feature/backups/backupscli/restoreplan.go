package backupscli

import (
	"context"
	"fmt"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// restore runs a restore or its dry run, and prints the result. With --force it shows the plan
// first.
func restore(ctx context.Context, s *cli.Session, how restoreFlags, send restorer) error {
	if err := how.adaptToPeer(ctx, s); err != nil {
		return err
	}
	if (how.Force || how.warned != nil) && !how.DryRun {
		if err := confirmRestore(ctx, s, how, send); err != nil {
			return err
		}
	}
	done, err := send(ctx, how.RestoreOptions)
	if err != nil {
		return err
	}
	pins := human.Plural(done.Pins, "pin")
	text := fmt.Sprintf("restored %s, removed %d", pins, done.Removed)
	if how.DryRun {
		text = fmt.Sprintf("%s\nwould restore %s, and remove %d; nothing was changed",
			planText(done.Plan), pins, done.Removed)
	}
	if done.Warning != "" {
		text += "\n" + done.Warning
	}
	err = s.Result(done, "", text)
	if done.Trial && how.DryRun {
		s.Note("the cluster would be a trial, unless the restore has --take-over")
	} else if done.Trial {
		s.Warn("%s %s", human.Trial, human.TakeOver)
	}
	return err
}

// confirmRestore prints the plan on standard error. On a terminal it asks whether to continue.
func confirmRestore(ctx context.Context, s *cli.Session, how restoreFlags, send restorer) error {
	how.DryRun = true
	planned, err := send(ctx, how.RestoreOptions)
	switch {
	case err != nil:
		return err
	case !how.Force && !how.warned():
		return nil
	case how.Force && !s.Quiet:
		s.Progress.Hide()
		fmt.Fprintln(s.Stderr, planText(planned.Plan))
	}
	in, ok := s.Terminal()
	if !ok || how.yes {
		return nil
	}
	fmt.Fprint(s.Stderr, "Restore? [y/N] ")
	return cli.ReadYes(ctx, in)
}

// planText lists the items that a restore would remove, replace or keep, with a line for each kind.
func planText(plan *api.RestorePlan) string {
	if plan == nil {
		plan = &api.RestorePlan{}
	}
	var lines []string
	section := func(heading string, all []api.RestoreItems) {
		if len(all) > 0 {
			lines = append(lines, heading)
		}
		for _, items := range all {
			line := fmt.Sprintf("  %s: %d", items.Kind, items.Count)
			if examples := strings.Join(items.Examples, ", "); len(items.Examples) >= items.Count {
				line += " (" + examples + ")"
			} else if examples != "" {
				line += " (" + examples + ", ...)"
			}
			lines = append(lines, cli.Printable(line))
		}
	}
	if len(plan.Removes) == 0 {
		lines = append(lines, "The restore removes nothing.")
	}
	section("The restore removes:", plan.Removes)
	section("It replaces with the backup's version:", plan.Reverts)
	section("It keeps, although the backup differs:", plan.Keeps)
	return strings.Join(lines, "\n")
}
