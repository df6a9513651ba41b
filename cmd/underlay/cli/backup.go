package cli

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

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/moves/folder"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/backup"
)

func backupCommand(g *globals) *cobra.Command {
	var keep int
	whole := wire.BackupRequest{Kind: wire.JobBackup}
	cmd := &cobra.Command{
		Use:   "backup [FILE|DIRECTORY|s3://BUCKET/PREFIX]",
		Short: "Back up the cluster with its content; with an argument, save no content",
		Long: "Without an argument, back up the state and all content to the destination of the " +
			"setting backup.to. Only new blocks are written.\n\nWith an argument, save NO content: " +
			"only the pins, keys, names and settings go to a file, or to standard output with -. That " +
			"file cannot bring back content that the peers have lost. In a directory or bucket, its " +
			"name has the time and this host's name. A name that ends with .zst is compressed. An " +
			"existing file is replaced only if it is a backup.\n\n" +
			"Both have all changes that any peer has acknowledged so far. Their secrets are sealed " +
			"with the cluster's secret.",
		Example: "  underlay backup\n" +
			"  underlay backup pins.backup                        # no content\n" +
			"  underlay backup --keep=168 /var/backups/underlay   # no content",
	}
	cmd.Flags().IntVar(&keep, "keep", 0, "`number` of this host's files to keep in the directory "+
		"(default: all); in a bucket, use lifecycle rules")
	cmd.Flags().BoolVar(&whole.TakeOver, "take-over", false,
		"continue in a destination whose snapshots are from another cluster")
	cmd.Flags().BoolVar(&whole.Purge, "purge", false, "write all packs with removed content again, "+
		"so that it leaves the destination with the earlier snapshots")
	cmd.Args = cobra.MatchAll(cobra.MaximumNArgs(1), func(_ *cobra.Command, args []string) error {
		switch {
		case keep < 0:
			return usagef("--keep must not be negative")
		case len(args) == 0 && cmd.Flag("keep").Changed:
			return usagef("--keep needs a directory; for snapshots, set backup.keep_last")
		case len(args) == 0:
			return nil
		case args[0] == "":
			return usagef("the backup has no destination; in the packaged service, set BACKUP_TO")
		case whole.TakeOver || whole.Purge:
			return usagef("--take-over and --purge apply to the destination of backup.to; leave the " +
				"argument out")
		}
		return nil
	})
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
		if len(args) == 0 {
			return s.showJob(ctx, whole)
		}
		return s.backup(ctx, args[0], keep)
	})
}

// saved is the JSON output of backup.
type saved struct {
	File string `json:"file"`
	Pins int    `json:"pins"`
}

const (
	backupSuffix = ".backup"
	backupTime   = "2006-01-02T150405Z" // sorts by time
	latestBackup = "latest" + backupSuffix

	compressedSuffix = ".zst"
)

func (s *session) backup(ctx context.Context, to string, keep int) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("name the backup: %w", err)
	}
	name := time.Now().UTC().Format(backupTime) + "-" + host + backupSuffix
	place := to
	dir := ""
	save := s.saveBackup
	switch info, err := os.Stat(to); {
	case to == "-":
		if _, err = save(ctx, to); err == nil {
			s.warnOfLimits(ctx)
		}
		return err
	case strings.HasPrefix(to, "s3://"):
		place = strings.TrimSuffix(to, "/") + "/" + name
		save = s.backupToBucket
	case strings.HasSuffix(to, string(filepath.Separator)), err == nil && info.IsDir():
		place = filepath.Join(to, name)
		dir = to
	}
	pins, err := save(ctx, place)
	if err != nil {
		return err
	}
	err = s.result(saved{place, pins}, "",
		fmt.Sprintf("saved %s to %s", human.Plural(pins, "pin"), place))
	s.warnOfLimits(ctx)
	if err != nil || dir == "" || keep == 0 {
		return err
	}
	return removeOldBackups(dir, host, keep)
}

// saveBackup downloads a backup, and checks that it is complete.
func (s *session) saveBackup(ctx context.Context, path string) (pins int, err error) {
	if err := checkReplaceable(path, "backup", backup.HasHeader); err != nil {
		return 0, err
	}
	state, err := s.api.Backup(ctx)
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
		err = s.download(state, path, check)
	}
	return pins, err
}

// warnOfLimits says that a new file has no content, even with --quiet.
func (s *session) warnOfLimits(ctx context.Context) {
	advice := `set backup.to on the peers, and run "underlay backup" without an argument`
	if seen := s.warnOfSecret(ctx); seen.Backup != nil && seen.Backup.Destination {
		advice = `run "underlay backup" without an argument; it writes to the cluster's backup.to`
	}
	s.warn("note: this saved NO content, only the pins, keys, names and settings. For a whole "+
		"backup, %s", advice)
}

// warnOfSecret warns if the secret in the settings could not decrypt a new backup. It returns the
// overview that it has read, which is empty after a failure.
func (s *session) warnOfSecret(ctx context.Context) wire.Overview {
	seen, _ := s.api.Overview(ctx) // the backup is valid even if this fails
	for _, a := range seen.Alerts {
		if a.Kind == wire.AlertSecret {
			s.note("warning: %s %s", printable(a.Text), printable(a.Repair))
		}
	}
	return seen
}

// checkReplaceable refuses a destination that exists, unless it is an empty file or an earlier
// download of this kind.
func checkReplaceable(path, kind string, isKind func(io.Reader) bool) error {
	info, err := os.Lstat(path)
	if path == "-" || err != nil || info.Mode().IsRegular() && info.Size() == 0 {
		return nil // download reports other errors
	}
	info, err = os.Stat(path)
	if err == nil && info.Mode().IsRegular() {
		file, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("check the file before replacing it: %w", err)
		}
		defer file.Close()
		if isKind(file) {
			return nil
		}
	}
	return usagef("%s exists and is not a %s; remove it, or choose another name", path, kind)
}

// download copies a body to a private file, or to standard output for "-", while check reads it. A
// failure leaves an older file unchanged.
func (s *session) download(body io.ReadCloser, path string, check func(io.Reader) error) error {
	defer body.Close()
	write := func(w io.Writer) error {
		if err := check(io.TeeReader(body, w)); err != nil {
			return err
		}
		_, err := io.Copy(w, body)
		return err
	}
	if path == "-" {
		return write(s.out)
	}
	return disk.CreateForUser(path, write)
}

// backupToBucket uploads the backup twice, so that the latest one also has a fixed name.
func (s *session) backupToBucket(ctx context.Context, url string) (pins int, err error) {
	dir, err := os.MkdirTemp("", "underlay-backup-")
	if err != nil {
		return 0, fmt.Errorf("write backup: %w", err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, latestBackup)
	pins, err = s.saveBackup(ctx, file)
	if err != nil {
		return 0, err
	}
	cloud, err := aws.Open(ctx)
	if err != nil {
		return 0, err
	}
	waiting := func(why error) { s.note("waiting: %s", printable(why.Error())) }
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
	for _, name := range own[:max(0, len(own)-keep)] { // ReadDir sorts them, oldest first
		faults = append(faults, os.Remove(filepath.Join(dir, name)))
	}
	if err := errors.Join(faults...); err != nil {
		return fmt.Errorf("remove old backups: %w", err)
	}
	return nil
}
