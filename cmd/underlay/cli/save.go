package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/internal/backup"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/privatefile"
)

func backupCommand(g *globals) *cobra.Command {
	var keep int
	cmd := &cobra.Command{
		Use:   "backup FILE|DIRECTORY|s3://BUCKET/PREFIX",
		Short: "Save the cluster's pins, keys and settings",
		Long: "Save the pins, keys, names and settings of the cluster to a file, or to standard output " +
			"with -. In a directory or bucket, the file's name has the time and this host's name. The " +
			"backup has all changes that any peer has acknowledged before. It has no blocks. Its secrets " +
			"are sealed with the cluster's secret.",
		Example: "  underlay backup pins.backup\n" +
			"  underlay backup --keep=168 /var/backups/underlay",
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().IntVar(&keep, "keep", 0, "`number` of this host's backups to keep in the directory "+
		"(default: all); in a bucket, use lifecycle rules")
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
		if args[0] == "" {
			return usagef("the backup has no destination; in the packaged service, set BACKUP_TO")
		}
		if keep < 0 {
			return usagef("--keep must not be negative")
		}
		return s.backup(ctx, args[0], keep, g.env.Store)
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
)

func (s *session) backup(ctx context.Context, to string, keep int,
	store func(ctx context.Context, file, url string) error) error {
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("name the backup: %w", err)
	}
	name := time.Now().UTC().Format(backupTime) + "-" + host + backupSuffix
	switch info, err := os.Stat(to); {
	case to == "-":
		_, err := s.saveBackup(ctx, to)
		return err
	case strings.HasPrefix(to, "s3://"):
		return s.backupToBucket(ctx, strings.TrimSuffix(to, "/"), name, store)
	case strings.HasSuffix(to, string(filepath.Separator)), err == nil && info.IsDir():
		if err := s.backupTo(ctx, filepath.Join(to, name)); err != nil || keep == 0 {
			return err
		}
		return removeOldBackups(to, host, keep)
	}
	return s.backupTo(ctx, to)
}

func (s *session) backupTo(ctx context.Context, path string) error {
	pins, err := s.saveBackup(ctx, path)
	if err != nil {
		return err
	}
	return s.savedBackup(path, pins)
}

func (s *session) savedBackup(place string, pins int) error {
	return s.result(saved{File: place, Pins: pins}, "",
		fmt.Sprintf("saved %s to %s", human.Plural(pins, "pin"), place))
}

// saveBackup downloads a backup, and checks that it is complete.
func (s *session) saveBackup(ctx context.Context, path string) (pins int, err error) {
	state, err := s.api.Backup(ctx)
	if err != nil {
		return 0, err
	}
	err = s.download(state, path, func(r io.Reader) error {
		summary, err := backup.Read(r, backup.Visitor{})
		if pins = summary.Pins; err != nil {
			return fmt.Errorf("receive backup: %w", err)
		}
		return nil
	})
	return pins, err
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
	return privatefile.Create(path, write)
}

// backupToBucket uploads the backup twice, so that the latest one also has a fixed name.
func (s *session) backupToBucket(ctx context.Context, prefix, name string,
	store func(ctx context.Context, file, url string) error) error {
	dir, err := os.MkdirTemp("", "underlay-backup-")
	if err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, name)
	pins, err := s.saveBackup(ctx, file)
	if err != nil {
		return err
	}
	for _, name := range []string{name, latestBackup} {
		if err := store(ctx, file, prefix+"/"+name); err != nil {
			return err
		}
	}
	return s.savedBackup(prefix+"/"+name, pins)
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
	slices.SortFunc(own, func(a, b string) int { return cmp.Compare(b, a) })
	var faults []error
	for _, name := range own[min(keep, len(own)):] {
		faults = append(faults, os.Remove(filepath.Join(dir, name)))
	}
	if err := errors.Join(faults...); err != nil {
		return fmt.Errorf("remove old backups: %w", err)
	}
	return nil
}
