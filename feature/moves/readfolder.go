package moves

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
)

// readFolder reads the export lists in a folder or bucket, then its other CAR files. For any other
// object in a bucket, it pins the CID that the object's metadata names.
func (r *run) readFolder(ctx context.Context) error {
	from, names, err := r.listSource(ctx)
	if err != nil {
		return err
	}
	readsCARs := r.request.Kind == api.MoveFolder
	var taken map[string]bool
	if readsCARs {
		taken, err = r.adoptExports(ctx, from, names)
		if err != nil {
			return err
		}
	}
	objects, inBucket := from.(*folder.Bucket)
	var skipped, unlisted []string
	for _, name := range names {
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case taken[name]:
		case readsCARs && pinlist.IsCAR(name):
			e := pinlist.Entry{CAR: name}
			if isExported(name) {
				unlisted = append(unlisted, name)
				// If the folder has export lists, an unlisted CAR file was left by another export. The file's
				// original owner is unknown, so any existing claim on its CID makes a new pin unnecessary.
				if len(taken) > 0 {
					e.KeptBy = &pinlist.RetentionReason{Claim: authz.Anybody}
				}
			}
			if err := r.adoptEntry(ctx, e, from.Open); err != nil {
				return err
			}
		case inBucket:
			r.group.Go(func() error {
				err := r.pinObjectCID(ctx, objects, name)
				return r.report(ctx, name, "", err)
			})
		default:
			skipped = append(skipped, name)
		}
	}
	r.noteFiles(skipped, "skipped, because only names that end with .car are read. Unpack or "+
		"rename any CAR files among them")
	r.noteFiles(unlisted, "pinned without the original name, because no pins.ndjson lists it. An "+
		"export is unfinished, or the pin was removed; adopt the list itself to take only its pins")
	if len(skipped) == len(names) {
		return fmt.Errorf("%s has no CAR files, and is not a kubo repository", r.request.From)
	}
	return ctx.Err()
}

// listSource opens the source, and returns the sorted names of its files.
func (r *run) listSource(ctx context.Context) (folder.Folder, []string, error) {
	from, err := r.openFolder(ctx, r.request.From)
	if err != nil {
		return nil, nil, err
	}
	sizes, err := from.List(ctx, "")
	if err != nil {
		return nil, nil, fmt.Errorf("list %s: %w", r.request.From, err)
	}
	inBucket := folder.IsBucket(r.request.From)
	names := slices.Sorted(maps.Keys(sizes))
	if r.request.Kind == api.MoveFolder {
		names = slices.DeleteFunc(names, func(name string) bool {
			// Skip the "._" files, in which macOS stores the attributes of other files.
			return strings.HasPrefix(path.Base(name), "._") && (pinlist.IsCAR(name) || !inBucket)
		})
	}
	// The source may be the URL of a single CAR object, and not a prefix.
	if inBucket && len(names) == 0 && pinlist.IsCAR(r.request.From) {
		if above, name := path.Split(r.request.From); folder.IsBucket(above) {
			from, err = r.openFolder(ctx, above)
			return from, []string{name}, err
		}
	}
	return from, names, nil
}

// adoptExports adopts each of the named files that is an export list. It returns the names of those
// lists, and of the CAR files in them.
func (r *run) adoptExports(ctx context.Context, from folder.Folder,
	names []string) (map[string]bool, error) {
	taken := make(map[string]bool)
	for _, name := range names {
		if !isList(name) {
			continue
		}
		taken[name] = true
		err := readExport(ctx, from, name, func(e pinlist.Entry) error {
			taken[e.CAR] = true
			return r.adoptEntry(ctx, e, from.Open)
		})
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
	}
	return taken, nil
}

func (r *run) noteFiles(names []string, text string) {
	if len(names) > 0 {
		r.note("%s, such as %s: %s", human.Plural(len(names), "file"), names[0], text)
	}
}

// readExport calls f for each entry of an export's list, with the path of its file in the folder.
func readExport(ctx context.Context, from folder.Folder, list string,
	f func(pinlist.Entry) error) error {
	file, err := from.Open(ctx, list)
	if err != nil {
		return err
	}
	defer file.Close()
	// The list is read whole, because its connection would time out while the CAR files are adopted.
	text, err := io.ReadAll(file)
	if err != nil {
		return err
	}
	return pinlist.Read(bytes.NewReader(text), clusterapi.PinOptions{}, func(e pinlist.Entry) error {
		if e.CAR != "" {
			e.CAR = path.Join(path.Dir(list), path.Base(e.CAR))
		}
		return f(e)
	})
}

// pinObjectCID pins the CID in the metadata of an object.
func (r *run) pinObjectCID(ctx context.Context, from *folder.Bucket, name string) error {
	metadata, err := from.Metadata(ctx, name)
	if err != nil {
		return err
	}
	c, err := cid.Decode(metadata["cid"])
	if err != nil {
		return errors.New("the object has no CID in x-amz-meta-cid")
	}
	delete(metadata, "cid")
	return r.fetchAndPin(ctx, clusterapi.PinWithOpts(clusterapi.NewCid(c),
		clusterapi.PinOptions{Name: from.Key(name), Metadata: metadata}))
}
