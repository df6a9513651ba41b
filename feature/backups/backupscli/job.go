package backupscli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// runJob runs a job, shows its progress, and prints its problems. It returns an error unless the
// job succeeds. The argument printed is the set of warnings that were already shown, and runJob
// adds to it.
func runJob(ctx context.Context, s *cli.Session, r api.BackupRequest,
	printed map[string]bool) (api.BackupJob, error) {
	j, err := s.API.RunBackupJob(ctx, r, func(j api.BackupJob) {
		for line := range strings.SplitSeq(j.Warning, "\n") {
			if line != "" && !printed[line] {
				printed[line] = true
				s.Warn("warning: %s", cli.Printable(line))
			}
		}
		// Print why the restore is waiting, if the progress line is hidden or a member has an error.
		if f := j.Filling; f != nil && !f.Settled() && (!s.Progress.Visible() || f.Error != "") {
			if text := fillingText(*f); !printed[text] && f.Waiting != "" {
				printed[text] = true
				s.Note("the state is back; waiting, because %s", text)
			}
		}
		s.Progress.Show(j.Kind, 0, 0, jobProgress(j))
	})
	s.Progress.Hide()
	switch {
	case err != nil && j.Peer != "" && ctx.Err() == nil:
		s.Note("the result of the %s is unknown; \"underlay backup ls\" shows it once a peer answers",
			j.Kind)
	case err != nil && j.Peer != "":
		stop := "underlay backup stop"
		if j.Kind == api.JobRestore {
			stop += " --force"
		}
		s.Note("the %s continues; \"underlay backup ls\" shows it, and %q stops it", j.Kind, stop)
	case err != nil && ctx.Err() != nil && !r.DryRun:
		s.Note("the %s has probably not begun; \"underlay backup ls\" shows it if it runs", r.Kind)
	}
	if err != nil {
		return j, err
	}
	j.Problems = allProblems(ctx, s, j)
	if !s.JSON {
		for _, p := range j.Problems {
			s.Warn("%s", problemText(p))
		}
	}
	if more := j.ProblemCount - len(j.Problems); more > 0 {
		s.Warn("and %d more; \"underlay backup check\" names all", more)
	}
	switch j.State {
	case api.JobFailed:
		return j, &client.Error{Status: j.Status, Message: cli.Printable(j.Error)}
	case api.JobStopped:
		return j, fmt.Errorf("the %s was stopped; repeating its command continues it", j.Kind)
	}
	return j, nil
}

// allProblems fetches all problems of a job. If that fails, it returns the few in the job's record.
func allProblems(ctx context.Context, s *cli.Session, j api.BackupJob) []api.BackupProblem {
	if j.ProblemCount == len(j.Problems) {
		return j.Problems
	}
	var all []api.BackupProblem
	err := s.API.BackupProblems(ctx, func(p api.BackupProblem) error {
		all = append(all, p)
		return nil
	})
	if err != nil || len(all) != j.ProblemCount {
		return j.Problems
	}
	return all
}

func problemText(p api.BackupProblem) string {
	what := cmp.Or(cli.JoinWords(p.Cid, p.Name), p.File, "a record")
	text := what + ": " + p.Reason
	if p.Cid != "" && p.File != "" {
		text += ", " + p.File
	}
	return cli.Printable(text)
}

func jobProgress(j api.BackupJob) string {
	if j.Filling != nil {
		return fillingText(*j.Filling)
	}
	if j.Read+j.Written == 0 {
		return cli.Printable(j.Step)
	}
	return fmt.Sprintf("%s; %s read, %s written", cli.Printable(j.Step), human.Size(j.Read),
		human.Size(j.Written))
}

func fillingText(f api.Filling) string {
	if f.Settled() {
		return fmt.Sprintf("damage has cost blocks of %s; the peers serve the other blocks from there "+
			"until \"underlay backup stop --force\"", human.Plural(f.Lost, "root"))
	}
	return cli.Printable(cmp.Or(f.Error, f.Waiting, "asking the members"))
}

// showJob runs a backup, a check or a prune, and prints its result.
func showJob(ctx context.Context, s *cli.Session, r api.BackupRequest) error {
	j, err := runJob(ctx, s, r, make(map[string]bool))
	if err != nil {
		return err
	}
	var lines []string
	short := ""
	if made := j.Snapshot; made != nil {
		short = made.ID
		warnOfSecret(ctx, s)
		if r.Purge && mayHaveEarlierSnapshots(ctx, s) {
			s.Note("earlier snapshots keep removed content until they expire; \"underlay backup ls\" " +
				"lists them")
		}
		lines = append(lines, fmt.Sprintf("saved snapshot %s to %s: %s, %s written, %s", made.ID,
			cli.Printable(j.Place), human.Plural(made.Roots, "root"), human.Size(made.Written),
			human.Snapshot(*made)))
		if j.ProblemCount > 0 {
			err = fmt.Errorf("the snapshot lacks %s; the rest is saved",
				human.Plural(j.ProblemCount, "item"))
		} else if !made.Complete {
			err = errors.New("the snapshot is " + human.Snapshot(*made))
		}
	}
	if p := j.Pruned; p != nil && (p.Bytes > 0 || r.Kind == api.JobPrune) {
		verb := "removed"
		if r.DryRun {
			verb = "would remove"
		}
		lines = append(lines, fmt.Sprintf("%s %s and %s, %s", verb, human.Plural(p.Snapshots, "snapshot"),
			human.Plural(p.Packs, "pack"), human.Size(p.Bytes)))
	}
	if p := j.Pruned; p != nil && p.Locked > 0 {
		lines = append(lines, "skipped "+human.Plural(p.Locked, "locked file")+" until a later prune")
	}
	if c := j.Check; c != nil {
		lines = append(lines, checkText(*c, j.Read))
		err = evaluateCheck(s, *c)
	}
	return cmp.Or(s.Result(j, short, strings.Join(lines, "\n")), err)
}

func mayHaveEarlierSnapshots(ctx context.Context, s *cli.Session) bool {
	found, err := s.API.Snapshots(ctx, api.BackupPlace{})
	return err != nil || len(found.All) != 1
}

// evaluateCheck returns an error if a check has found damage or an incomplete latest snapshot. It
// warns about unauthenticated snapshots.
func evaluateCheck(s *cli.Session, c api.BackupCheck) error {
	if c.Unauthenticated > 0 {
		s.Warn("warning: %s not authenticated, so a change would not show; release 0.4 or another "+
			"secret made them, or the authentication was stripped", snapshotsAre(c.Unauthenticated))
	}
	switch {
	case c.Lost > 0:
		return errors.New("the backups are damaged; \"underlay backup\" writes again what the " +
			"cluster has")
	case c.LatestIncomplete:
		return errors.New("the latest snapshot is incomplete; \"underlay backup\" makes another, " +
			"and names what it lacks")
	}
	return nil
}

func snapshotsAre(n int) string {
	if n == 1 {
		return "1 snapshot is"
	}
	return human.Plural(n, "snapshot") + " are"
}

func checkText(c api.BackupCheck, bytes uint64) string {
	text := fmt.Sprintf("read %s and %s, %s: ", human.Plural(c.Snapshots, "snapshot"),
		human.Plural(c.Packs, "pack"), human.Size(bytes))
	incomplete := ""
	if c.Incomplete > 0 {
		incomplete = "; " + snapshotsAre(c.Incomplete) + " incomplete"
	}
	switch {
	case c.Damaged == 0 && c.Incomplete > 0:
		return text + snapshotsAre(c.Incomplete) + " incomplete; \"underlay backup ls\" says why"
	case c.Damaged == 0:
		return text + "no damage"
	case c.Lost == 0:
		return text + human.Plural(c.Damaged, "damaged file") + incomplete +
			". Other files replace the damaged ones, which expire with their snapshots."
	}
	return text + human.Plural(c.Damaged, "damaged file") + ", " +
		human.Plural(c.Lost, "item") + " lost" + incomplete
}

// isDestination reports whether the argument of restore names a destination, and not a state file.
// A directory that exists only on a peer's machine is recognized by a final slash.
func isDestination(args []string) bool {
	if len(args) == 0 {
		return true
	}
	info, err := os.Stat(args[0])
	return strings.HasPrefix(args[0], "s3://") || strings.HasSuffix(args[0], "/") ||
		err == nil && info.IsDir()
}

// restoreSnapshot restores a snapshot, as r describes it.
func restoreSnapshot(ctx context.Context, s *cli.Session, how restoreFlags,
	r api.BackupRequest) error {
	var last api.BackupJob
	printed := make(map[string]bool)
	// An older or unverified snapshot may cause warnings. A dry run shows them before the restore.
	if r.Snapshot != "" || r.Unverified {
		how.warned = func() bool { return last.Warning != "" }
	}
	err := restore(ctx, s, how, func(ctx context.Context,
		o client.RestoreOptions) (_ api.Restored, err error) {
		r.Force, r.PinsOnly, r.DryRun, r.Only = o.Force, o.PinsOnly, o.DryRun, o.Only
		r.TakeOver = o.TakeOver
		if last, err = runJob(ctx, s, r, printed); err != nil {
			return api.Restored{}, err
		}
		if last.Restored == nil || last.Snapshot == nil {
			return api.Restored{}, errors.New("the peer has sent no result of the restore")
		}
		// Remember the snapshot that the dry run chose, so that the real restore uses the same one.
		if r.Snapshot != last.Snapshot.ID {
			r.Snapshot = last.Snapshot.ID
			noteSnapshot(s, last)
		}
		return *last.Restored, nil
	})
	if err != nil || how.DryRun {
		return err
	}
	if how.PinsOnly {
		s.Note("--pins-only restores no trees of \"ipfs files\", and no accounts, keys or settings")
	}
	if !r.Wait {
		s.Note("the gateway serves now, and the holders fill up; keep the destination until " +
			"\"underlay status\" no longer says \"filling up\"")
	}
	if f := last.Filling; f != nil {
		s.Note("%s", fillingText(*f))
	}
	// Only problems about missing content matter here. They have a CID and sort first, so even a
	// truncated list of problems includes one, if any exists.
	isMissing := func(p api.BackupProblem) bool { return p.Cid != "" }
	if last.Filling != nil || slices.ContainsFunc(last.Problems, isMissing) {
		return errors.New("the snapshot lacks some content; the rest is restored")
	}
	return nil
}

// noteSnapshot describes the snapshot that a restore has chosen.
func noteSnapshot(s *cli.Session, j api.BackupJob) {
	s.Note("snapshot %s of %s, taken %s", j.Snapshot.ID, cli.Printable(j.Place),
		human.Ago(j.Snapshot.Taken, time.Now()))
	if lacking := j.Snapshot.Lacking; lacking > 0 {
		s.Note("the snapshot is incomplete: it lacks %s", human.Plural(lacking, "root"))
	}
}
