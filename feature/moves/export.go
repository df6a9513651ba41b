package moves

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/internal/folder"
)

// listPattern matches export lists. Exports with different filters write differently named lists,
// so they can share a folder.
const listPattern = "pins*.ndjson"

// These suffixes follow the CID in the file names of a direct pin, and of an incomplete file tree.
const (
	directSuffix  = ".block.car"
	partialSuffix = ".partial.car"
)

func isList(name string) bool {
	// Match cannot fail, because listPattern is a valid pattern.
	matches, _ := path.Match(listPattern, path.Base(name))
	return matches
}

// isExported reports whether a file has a name that an export could have given it.
func isExported(name string) bool {
	if isList(name) {
		return true
	}
	root := path.Base(name)
	for _, suffix := range []string{directSuffix, partialSuffix, ".car"} {
		root = strings.TrimSuffix(root, suffix)
	}
	_, err := cid.Decode(root)
	return err == nil && pinlist.IsCAR(name)
}

// exportedFile is a CAR file of an export.
type exportedFile struct {
	name     string
	size     int64            // 0 if the file does not exist
	complete bool             // the file exists and is known to be complete
	entries  []*pinlist.Entry // the list entries for the file, all with one CID and pin mode
}

// export writes a CAR file for each root that has no complete file yet, and then the list.
func (r *run) export(ctx context.Context) error {
	to, err := r.openFolder(ctx, r.request.To)
	if err != nil {
		return err
	}
	existing, err := to.List(ctx, "")
	if err != nil && (folder.IsBucket(r.request.To) || !errors.Is(err, fs.ErrNotExist)) {
		return fmt.Errorf("list %s: %w", r.request.To, err)
	}
	entries, err := r.selectEntries(ctx)
	if err != nil {
		return err
	}
	entries = r.withoutOwnFiles(entries, existing)
	if entries, err = r.concealPrivate(ctx, entries); err != nil {
		return err
	}
	files := filesFor(entries, existing, completeFiles(ctx, to, existing))
	err = r.withWorkers(ctx, func(ctx context.Context) error {
		for _, file := range files {
			if ctx.Err() != nil {
				break
			}
			r.group.Go(func() error { return r.exportFile(ctx, to, file) })
		}
		return ctx.Err()
	})
	if err != nil || r.dry {
		return err
	}
	return r.writeList(ctx, to, entries)
}

// withoutOwnFiles drops the entries for the export's own files. Such entries exist if the target is
// a bucket of this cluster, and an earlier export has written to it.
func (r *run) withoutOwnFiles(entries []*pinlist.Entry,
	existing map[string]folder.File) []*pinlist.Entry {
	if !folder.IsBucket(r.request.To) {
		return entries
	}
	prefix := strings.TrimSuffix(r.request.To, "/") + "/"
	return slices.DeleteFunc(entries, func(e *pinlist.Entry) bool {
		name, below := strings.CutPrefix(e.Name, prefix)
		_, exists := existing[name]
		return below && exists && isExported(name)
	})
}

// concealPrivate hides the names and headers of private objects in the entries. A private bucket
// that still has unencrypted content is reported as a problem, and its entries are dropped.
func (r *run) concealPrivate(ctx context.Context,
	entries []*pinlist.Entry) ([]*pinlist.Entry, error) {
	private, refused := 0, make(map[pinlist.RetentionReason]bool)
	for _, e := range entries {
		if !strings.HasPrefix(e.KeptBy.Claim, authz.ForBucket) || refused[*e.KeptBy] {
			continue
		}
		var err error
		if e.PinOptions, err = s3.Redact(e.PinOptions); err != nil {
			refused[*e.KeptBy] = true
			if err := r.report(ctx, "a bucket", "", err); err != nil {
				return nil, err
			}
		}
		if s3.IsRedacted(e.PinOptions) {
			private++
		}
	}
	if private > 0 {
		r.note("private objects stay encrypted (%d); only a cluster with this cluster's secret can "+
			"adopt them", private)
	}
	return slices.DeleteFunc(entries, func(e *pinlist.Entry) bool { return refused[*e.KeptBy] }), nil
}

// filesFor groups entries by the names of their files.
func filesFor(entries []*pinlist.Entry, existing map[string]folder.File,
	whole map[string]bool) map[string]*exportedFile {
	files := make(map[string]*exportedFile)
	for _, e := range entries {
		name := e.Cid + ".car"
		if e.Mode == clusterapi.PinModeDirect {
			name = e.Cid + directSuffix
		}
		if files[name] == nil {
			files[name] = &exportedFile{name: name, size: existing[name].Size, complete: whole[name]}
		}
		files[name].entries = append(files[name].entries, e)
	}
	return files
}

// writeList writes the export's list of entries. A filtered export gets a list name of its own.
func (r *run) writeList(ctx context.Context, to folder.Folder, entries []*pinlist.Entry) error {
	suffix := ""
	if q := r.request; q.isFiltered() {
		suffix = "-" + digest(q.Name, q.Label, q.Account)
	}
	return to.Create(ctx, strings.Replace(listPattern, "*", suffix, 1), func(w io.Writer) error {
		for _, e := range entries {
			line, err := json.Marshal(e)
			if err == nil {
				_, err = w.Write(append(line, '\n'))
			} else {
				err = r.report(ctx, e.Cid, e.Name, fmt.Errorf("it is missing from the list: %w", err))
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// completeFiles returns the CAR files whose size matches the list of an earlier export. These files
// count as complete.
func completeFiles(ctx context.Context, in folder.Folder,
	files map[string]folder.File) map[string]bool {
	whole := make(map[string]bool)
	for name := range files {
		if !isList(name) || path.Dir(name) != "." {
			continue
		}
		// If a list is unreadable, its files do not count as complete, and their sizes are recomputed.
		_ = readExport(ctx, in, name, func(e pinlist.Entry) error {
			if e.CARBytes > 0 && e.CARBytes == files[e.CAR].Size {
				whole[e.CAR] = true
			}
			return nil
		})
	}
	return whole
}
