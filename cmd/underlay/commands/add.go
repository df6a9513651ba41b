package commands

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/cidprofile"
)

// addOptions are the flags that the add command itself needs. The rest are passed to the peer.
type addOptions struct {
	flags                                *pflag.FlagSet
	pin                                  *pinOptions
	recursive, hidden, wrap, noPin, wait bool
	hash, stdinName                      string
	cidVersion                           int
}

func addCommand(g *cli.Globals) *cobra.Command {
	var o addOptions
	cmd := &cobra.Command{
		Use:        "add PATH...",
		SuggestFor: []string{"upload", "put", "share"},
		Short:      "Add and pin files and directories",
		Long: "Add files and directories to the cluster, and pin them. With - the command adds " +
			"standard input. It prints the CIDs when the pins are committed and enough peers hold " +
			"the blocks (cluster.ack_replicas). A pin without a name gets that of its file.",
		Example: "  underlay add --cid-version=1 picture.jpg\n" +
			"  underlay add --recursive --name=website --copies=2 --wait public/\n" +
			"  tar c directory | underlay add -q -",
	}
	flags := cmd.Flags()
	o.flags = flags
	o.pin = pinFlags(g, cmd)
	flags.BoolVarP(&o.recursive, "recursive", "r", true, "add directories with their contents")
	flags.BoolVarP(&o.hidden, "hidden", "H", false, "include hidden files in directories")
	flags.BoolVarP(&o.wrap, "wrap", "w", false, "wrap everything in a directory, which keeps the "+
		"file names")
	flags.BoolVar(&o.wait, "wait", false, waitHelp)
	flags.Bool("local", false, "store the blocks on the receiving peer; the others fetch them later")
	flags.BoolVar(&o.noPin, "no-pin", false, "add without pinning")
	flags.String(api.ParamCIDProfile, "", "give the content the CIDs of this `profile`: "+
		api.CIDProfile2025+" or "+api.CIDProfile2015)
	flags.StringP("chunker", "s", "", "split files by this `method`: size-262144, "+
		"rabin-min-avg-max or buzhash")
	flags.IntVar(&o.cidVersion, "cid-version", 0, "CID `version`, 0 or 1; 1 implies --raw-leaves")
	flags.Bool("raw-leaves", false, "store file content in raw blocks")
	flags.StringVar(&o.hash, "hash", "", "hash `function`; any but sha2-256 implies CID version 1")
	flags.String("layout", "", "build DAGs of this `shape`: balanced or trickle")
	flags.String("format", "", "read input in this `format`: unixfs, or car to import "+
		"the blocks of CAR files")
	flags.StringVar(&o.stdinName, "stdin-name", "", "file `name` for standard input, with --wrap")
	cli.SetMainFlags(cmd, "", "name", "wait", "copies", "expire-in")
	return g.WriteCommand(cmd, o.add)
}

func (o *addOptions) add(ctx context.Context, s *cli.Session, args []string) error {
	query, err := o.query(ctx, s)
	if err != nil {
		return err
	}
	last, err := os.Stat(args[len(args)-1])
	dir := o.wrap || err == nil && last.IsDir()
	content, total, err := o.open(args, s.Stdin)
	if err != nil {
		return err
	}
	// Buffer the output: the peer reports each file immediately, but may refuse to pin it later.
	var lines bytes.Buffer
	heldBack := s.WithOutput(&lines)
	show := func(added clusterapi.AddedOutput, root bool) error {
		return showAdded(heldBack, added, root)
	}
	roots, err := s.Upload(ctx, content, total, query, show)
	switch {
	case errors.Is(err, context.Canceled) && ctx.Err() != nil:
		return interruptedAddError(ctx, s, roots)
	case err != nil && len(roots) > 1: // the add failed, but some of its roots may be pinned
		// If pinnedAmong fails, skip the warning. The add's own error is returned in any case.
		if pinned, _ := pinnedAmong(ctx, s, roots); pinned != "" {
			s.Warn("pinned, but perhaps on too few peers: %s", pinned)
		}
		return err
	case err != nil:
		return err
	}
	s.Progress.Hide()
	if _, err := lines.WriteTo(s.Output()); err != nil {
		return err
	}
	if len(roots) > 0 {
		defer s.ShowLink(ctx, roots[len(roots)-1], dir)
	}
	if !o.wait || o.noPin {
		return nil
	}
	cids := make([]string, len(roots))
	for i, root := range roots {
		cids[i] = root.Cid.String()
	}
	return awaitHolders(ctx, s, cids)
}

const (
	// settleTime is how long a peer may take to notice a cancelled upload.
	settleTime = 300 * time.Millisecond
	// pinCheckTimeout bounds the status requests after an unfinished add.
	pinCheckTimeout = 5 * time.Second
)

// interruptedAddError reports the roots that an interrupted add has pinned. Usually there are none,
// because the peer pins them after the last block.
func interruptedAddError(ctx context.Context, s *cli.Session,
	roots []clusterapi.AddedOutput) error {
	ctx = context.WithoutCancel(ctx)
	if len(roots) > 0 {
		syncs.Sleep(ctx, settleTime)
	}
	pinned, err := pinnedAmong(ctx, s, roots)
	switch {
	case err != nil:
		return cli.Interruption(fmt.Sprintf("interrupted, perhaps after pinning: %v; see "+
			"\"underlay pin ls\"", err))
	case pinned == "":
		return cli.Interruption("interrupted: nothing was pinned")
	}
	return cli.Interruption("interrupted: pinned only " + pinned)
}

// pinnedAmong lists those roots of an unfinished add that are pinned, as text for a message.
func pinnedAmong(ctx context.Context, s *cli.Session,
	roots []clusterapi.AddedOutput) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, pinCheckTimeout)
	defer cancel()
	var pinned []string
	for _, root := range roots {
		info, err := s.API.Status(ctx, root.Cid.String())
		if err != nil {
			return "", err
		}
		if !isUnpinned(info) {
			pinned = append(pinned, cli.JoinWords(root.Cid.String(), cli.Printable(root.Name)))
		}
	}
	return strings.Join(pinned, ", "), nil
}

func showAdded(s *cli.Session, added clusterapi.AddedOutput, root bool) error {
	cid := added.Cid.String()
	short := ""
	if root {
		short = cid
	}
	return s.Result(added, short, cli.JoinWords("added", cid, cli.Printable(added.Name)))
}

func (o *addOptions) query(ctx context.Context, s *cli.Session) (url.Values, error) {
	if o.wait && o.noPin {
		return nil, cli.Usagef("--wait and --no-pin exclude each other")
	}
	query, err := o.pin.query(ctx, s)
	if err != nil {
		return nil, err
	}
	copyFlags(query, o.flags, "hidden", "local", "no-pin", "raw-leaves", "chunker", "hash", "layout",
		"format")
	query.Set("name-roots", "true")
	query.Set("recursive", strconv.FormatBool(o.recursive))
	query.Set("wrap-with-directory", strconv.FormatBool(o.wrap))
	if o.flags.Changed(api.ParamCIDProfile) {
		return query, o.applyProfile(query)
	}
	version := o.cidVersion
	if o.hash != "" && o.hash != "sha2-256" {
		version = 1
	}
	if version == 1 && o.flags.Changed("raw-leaves") && !query.Has("raw-leaves") {
		return nil, cli.Usagef("CID version 1 implies raw leaves; leave out --raw-leaves=false, or " +
			"use \"ipfs add\", which can combine them")
	}
	query.Set("cid-version", strconv.Itoa(version))
	return query, nil
}

// applyProfile adds the CID profile to a query, and refuses the flags that contradict it.
func (o *addOptions) applyProfile(query url.Values) error {
	for _, name := range []string{api.ParamCIDProfile, "cid-version", "raw-leaves"} {
		if flag := o.flags.Lookup(name); flag.Changed { // even to its default
			query.Set(name, flag.Value.String())
		}
	}
	if _, err := cidprofile.Apply(query); err != nil {
		return cli.UsageError{Err: err}
	}
	return nil
}

// open opens the files and folders to add. total is their size, or 0 if it is unknown.
func (o *addOptions) open(args []string,
	stdin io.Reader) (content files.Directory, total uint64, err error) {
	var entries []files.DirEntry
	defer func() {
		if err != nil {
			for _, e := range entries {
				e.Node().Close()
			}
		}
	}()
	unknown := false
	for _, path := range args {
		if path == "-" {
			entries = append(entries, files.FileEntry(o.stdinName, files.NewReaderFile(stdin)))
			unknown = true
			continue
		}
		entry, size, err := o.openPath(path)
		if err != nil {
			return nil, 0, cli.UsageError{Err: err}
		}
		entries = append(entries, entry)
		total += size
	}
	if unknown {
		total = 0
	}
	return files.NewSliceDirectory(entries), total, nil
}

func (o *addOptions) openPath(path string) (files.DirEntry, uint64, error) {
	path, err := filepath.Abs(path) // an absolute path gives "." a real base name
	if err != nil {
		return nil, 0, fmt.Errorf("add %s: %w", path, err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, fmt.Errorf("add: %w", err)
	}
	switch {
	case info.IsDir() && !o.recursive:
		return nil, 0, fmt.Errorf("add: %s is a directory; use --recursive (-r) to add its contents",
			path)
	case !info.IsDir() && !info.Mode().IsRegular():
		file, err := os.Open(path) // the path is a pipe or a device
		if err != nil {
			return nil, 0, fmt.Errorf("add: %w", err)
		}
		return files.FileEntry(filepath.Base(path), files.NewReaderFile(file)), 0, nil
	}
	size, err := o.measure(path)
	if err != nil {
		return nil, 0, fmt.Errorf("add: %w", err)
	}
	node, err := files.NewSerialFile(path, o.hidden, info)
	if err != nil {
		return nil, 0, fmt.Errorf("add %s: %w", path, err)
	}
	return files.FileEntry(filepath.Base(path), node), size, nil
}

// measure returns the total size of the files to add at or below a path. Unlike boxo's Size method,
// it does not open skipped directories, which may be unreadable.
func (o *addOptions) measure(path string) (total uint64, err error) {
	err = filepath.WalkDir(path, func(at string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if at != path && !o.hidden && strings.HasPrefix(d.Name(), ".") {
			if d.IsDir() {
				return filepath.SkipDir
			}
			return nil
		}
		if info, err := d.Info(); err == nil && info.Mode().IsRegular() {
			total += uint64(info.Size())
		}
		return nil
	})
	return total, err
}
