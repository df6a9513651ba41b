package backupscli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/backup"
)

func backupCommand(g *cli.Globals) *cobra.Command {
	var keep int
	var stateOnly bool
	whole := api.BackupRequest{Kind: api.JobBackup}
	cmd := &cobra.Command{
		Use:   "backup [FILE|DIRECTORY|s3://BUCKET/PREFIX]",
		Short: "Back up the cluster, or list and check its backups",
		Long: "Without an argument, back up the state and all content to the destination of the " +
			"setting backup.to. Only new blocks are written.\n\nWith --state-only, write only the " +
			"pins, keys, names and settings to a file, or to standard output with -. In a directory " +
			"or bucket, the file's name has the time and this host's name. A name that ends with .zst " +
			"is compressed. An existing file is replaced only if it is a backup.\n\n" +
			"Both have all changes that any peer has acknowledged so far. Their secrets are sealed " +
			"with the cluster's secret.",
		Example: "  underlay backup\n" +
			"  underlay backup --state-only pins.backup\n" +
			"  underlay backup --state-only --keep=168 /var/backups/underlay",
	}
	cmd.AddCommand(listCommand(g), checkCommand(g), pruneCommand(g), stopJobCommand(g))
	cmd.Flags().BoolVar(&stateOnly, "state-only", false, "save no content, and write to the argument")
	cmd.Flags().IntVar(&keep, "keep", 0, "`number` of this host's files to keep in the directory "+
		"(default: all); in a bucket, use lifecycle rules")
	cmd.Flags().BoolVar(&whole.TakeOver, "take-over", false,
		"continue in a destination whose snapshots are from another cluster")
	cmd.Flags().BoolVar(&whole.Purge, "purge", false, "write all packs with removed content again, "+
		"so that it leaves the destination with the earlier snapshots")
	cmd.Args = cobra.MatchAll(cobra.MaximumNArgs(1), func(_ *cobra.Command, args []string) error {
		switch {
		case keep < 0:
			return cli.Usagef("--keep must not be negative")
		case len(args) == 0 && cmd.Flag("keep").Changed:
			return cli.Usagef("--keep needs a directory; for snapshots, set backup.keep_last")
		case len(args) == 0 && stateOnly:
			return cli.Usagef("--state-only needs a file, a directory, a bucket or -")
		case len(args) == 0:
			return nil
		case args[0] == "":
			return cli.Usagef("the backup has no destination; in the packaged service, set BACKUP_TO")
		case whole.TakeOver || whole.Purge:
			return cli.Usagef("--take-over and --purge apply to the destination of backup.to; leave the " +
				"argument out")
		}
		return nil
	})
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if len(args) == 0 {
			return showJob(ctx, s, whole)
		}
		if !stateOnly {
			return errNoContent
		}
		return saveState(ctx, s, args[0], keep)
	})
}

var errNoContent = cli.Usagef("a backup to this place would have no content; set backup.to on " +
	"the peers and run \"underlay backup\" without an argument, or use --state-only to save only " +
	"the pins, keys, names and settings")

// backupResult is the JSON output of backup.
type backupResult struct {
	File string `json:"file"`
	Pins int    `json:"pins"`
}

const (
	backupSuffix = ".backup"
	backupTime   = "2006-01-02T150405Z" // a time layout that makes file names sort by age
	latestBackup = "latest" + backupSuffix

	compressedSuffix = ".zst"
)

func saveState(ctx context.Context, s *cli.Session, to string, keep int) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("name the backup: %w", err)
	}
	name := time.Now().UTC().Format(backupTime) + "-" + host + backupSuffix
	place := to
	dir := ""
	save := saveBackup
	switch info, err := os.Stat(to); {
	case to == "-":
		if _, err = save(ctx, s, to); err == nil {
			warnOfSecret(ctx, s)
		}
		return err
	case strings.HasPrefix(to, "s3://"):
		place = strings.TrimSuffix(to, "/") + "/" + name
		save = backupToBucket
	case strings.HasSuffix(to, string(filepath.Separator)), err == nil && info.IsDir():
		place = filepath.Join(to, name)
		dir = to
	}
	if place != to {
		if err := checkNoTrial(ctx, s); err != nil {
			return err
		}
	}
	pins, err := save(ctx, s, place)
	if err != nil {
		return err
	}
	err = s.Result(backupResult{place, pins}, "",
		fmt.Sprintf("saved %s to %s", human.Plural(pins, "pin"), place))
	warnOfSecret(ctx, s)
	if err != nil || dir == "" || keep == 0 {
		return err
	}
	return removeOldBackups(dir, host, keep)
}

// saveBackup downloads a backup, and checks that it is complete.
func saveBackup(ctx context.Context, s *cli.Session, path string) (pins int, err error) {
	if err := cli.CheckReplaceable(path, "backup", backup.HasHeader); err != nil {
		return 0, err
	}
	state, err := s.API.Backup(ctx)
	if err != nil {
		return 0, err
	}
	check := func(r io.Reader) error {
		summary, err := backup.Read(r, backup.Visitor{})
		pins = summary.Pins
		if err != nil {
			return fmt.Errorf("receive backup: %w", err)
		}
		return nil
	}
	if strings.HasSuffix(path, compressedSuffix) {
		defer state.Close()
		err = disk.CreateForUser(path, func(file io.Writer) error {
			return backup.Compress(file, func(w io.Writer) error { return check(io.TeeReader(state, w)) })
		})
	} else {
		err = s.Download(state, path, check)
	}
	return pins, err
}

// warnOfSecret warns if the secret in the settings could not decrypt a new backup.
func warnOfSecret(ctx context.Context, s *cli.Session) {
	// If the overview is unavailable, only the warning is lost. The backup is still valid.
	seen, _ := s.API.Overview(ctx)
	for _, a := range seen.Alerts {
		if a.Kind == api.AlertSecret {
			s.Note("warning: %s %s", cli.Printable(a.Text), cli.Printable(a.Repair))
		}
	}
}

// backupToBucket uploads a state file to url, and a second copy under the fixed name latestBackup.
func backupToBucket(ctx context.Context, s *cli.Session, url string) (pins int, err error) {
	dir, err := os.MkdirTemp("", "underlay-backup-")
	if err != nil {
		return 0, fmt.Errorf("write backup: %w", err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, latestBackup)
	pins, err = saveBackup(ctx, s, file)
	if err != nil {
		return 0, err
	}
	cloud, err := aws.Open(ctx)
	if err != nil {
		return 0, err
	}
	waiting := func(why error) { s.Note("waiting: %s", cli.Printable(why.Error())) }
	if err := folder.Upload(ctx, cloud, file, url, waiting); err != nil {
		return 0, err
	}
	prefix := url[:strings.LastIndexByte(url, '/')+1]
	return pins, folder.Upload(ctx, cloud, file, prefix+latestBackup, waiting)
}

// removeOldBackups keeps only the newest backups of a host in a directory.
func removeOldBackups(dir, host string, keep int) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("remove old backups: %w", err)
	}
	var own []string
	for _, e := range entries {
		at, ok := strings.CutSuffix(e.Name(), "-"+host+backupSuffix)
		if _, err := time.Parse(backupTime, at); ok && err == nil {
			own = append(own, e.Name())
		}
	}
	var faults []error
	// ReadDir sorts by name, which puts the oldest backups first.
	for _, name := range own[:max(0, len(own)-keep)] {
		faults = append(faults, os.Remove(filepath.Join(dir, name)))
	}
	if err := errors.Join(faults...); err != nil {
		return fmt.Errorf("remove old backups: %w", err)
	}
	return nil
}

const keepOldSecret = "keep the old secret until there is a complete backup with the new one"

// backUpWithNewSecret makes a backup after a rotation of the secret, if the cluster has a backup
// destination. A failure only warns, because a script that stopped here would lose the new secret.
func backUpWithNewSecret(ctx context.Context, s *cli.Session) {
	if seen, err := s.API.Overview(ctx); err == nil && seen.Backup != nil &&
		(!seen.Backup.Destination || seen.Backup.Trial) {
		s.Note("keep the old secret for as long as you keep earlier backups")
		return
	}
	s.Warn("%s; making one now", keepOldSecret)
	j, err := runJob(ctx, s, api.BackupRequest{Kind: api.JobBackup}, make(map[string]bool))
	switch {
	case err != nil:
		s.Warn("warning: the backup has failed: %v; %s", err, keepOldSecret)
	case j.Snapshot == nil || !j.Snapshot.Complete:
		s.Warn("warning: the backup is incomplete; %s", keepOldSecret)
	default:
		s.Warn("the new secret opens snapshot %s; the earlier ones need the old secret", j.Snapshot.ID)
	}
}
