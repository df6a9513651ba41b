package moves

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// opener opens a file that a list names.
type opener func(ctx context.Context, name string) (io.ReadCloser, error)

// readFile reads a CAR file or a list.
func (r *run) readFile(ctx context.Context) error {
	place := cmp.Or(r.request.From, r.file(r.id, "list"))
	file, err := r.open(ctx, place)
	if err != nil {
		return err
	}
	defer file.Close()
	in := bufio.NewReader(file)
	head, _ := in.Peek(16) // a shorter file is a list
	for _, mark := range []string{"\xa2eroots", "\xa1gversion", "\xa2gversion"} {
		if bytes.Contains(head, []byte(mark)) {
			return r.readCAR(ctx, in, pinlist.Entry{CAR: place})
		}
	}
	for _, mark := range []string{"\x1f\x8b", "PK\x03\x04", "\x28\xb5\x2f\xfd", "\xfd7zXZ"} {
		if bytes.HasPrefix(head, []byte(mark)) {
			return errors.New("the file is compressed; unpack it first")
		}
	}
	empty := errors.New("the list is empty")
	err = pinlist.Read(in, api.PinOptions{}, func(e pinlist.Entry) error {
		empty = nil
		return r.take(ctx, e, r.open)
	})
	return cmp.Or(err, empty)
}

// open opens a path or URL, which may be relative to the source. A list from the web therefore
// cannot name local files.
func (r *run) open(ctx context.Context, name string) (io.ReadCloser, error) {
	from := r.request.From
	switch {
	case isWeb(name):
	case isWeb(from):
		base, _ := url.Parse(from) // isWeb has parsed it
		name = base.ResolveReference(&url.URL{Path: name}).String()
	case filepath.IsAbs(name):
		return openRegular(name)
	case from == "":
		return nil, errors.New("a list must name CAR files by URL or by absolute path")
	default:
		return openRegular(filepath.Join(filepath.Dir(from), name))
	}
	return r.get(ctx, name, "", "*/*")
}

// pinOf returns the pin of an entry, without options that name peers or pins of another cluster.
func pinOf(c cid.Cid, e pinlist.Entry) api.Pin {
	e.UserAllocations, e.PinUpdate = nil, api.CidUndef
	pin := api.PinWithOpts(api.NewCid(c), e.PinOptions)
	pin.Timestamp = e.Timestamp
	return pin
}

// take adopts an entry of a list.
func (r *run) take(ctx context.Context, e pinlist.Entry, open opener) error {
	c, err := parse.CID(e.Cid)
	if errors.Is(err, parse.ErrNoContent) { // its advice includes paths
		err = fmt.Errorf("%q is not a CID", e.Cid)
	} else if err != nil {
		err = fmt.Errorf("%w; \"underlay pin add\" takes paths", err)
	}
	switch {
	case e.Err != nil || err != nil && (e.CAR == "" || e.Cid != ""):
		return r.report(ctx, fmt.Sprintf("line %d", e.Number), e.Name, cmp.Or(e.Err, err))
	case e.Shard: // the pin of their root covers them
		return nil
	case e.Published != nil:
		r.afterwards(func(ctx context.Context) error {
			return r.report(ctx, "name "+e.Published.Label, "", r.publish(ctx, c, *e.Published))
		})
	case e.CAR == "":
		return r.pinRemote(ctx, pinOf(c, e))
	}
	if e.CAR != "" {
		r.work.Go(func() error {
			file, err := open(ctx, e.CAR)
			if err == nil {
				defer file.Close()
				err = r.readCAR(ctx, bufio.NewReader(file), e)
			}
			return r.report(ctx, redacted(e.CAR), e.Name, err)
		})
	}
	return ctx.Err()
}

// readCAR stores the blocks of a file, unless its roots are here. It pins the CID of the entry, or
// the roots under the name of the file. A DAG may be spread over several files.
func (r *run) readCAR(ctx context.Context, file io.Reader, e pinlist.Entry) error {
	in, err := openCAR(file)
	if err != nil {
		return err
	}
	roots := slices.DeleteFunc(in.Roots, func(c cid.Cid) bool {
		return c.String() == "bafkqaaa" // the usual placeholder
	})
	if c, err := parse.CID(e.Cid); err == nil {
		roots = []cid.Cid{c}
	} else {
		name := path.Base(redacted(e.CAR))
		if len(roots) == 1 && name == roots[0].String()+directSuffix {
			name, e.Mode = roots[0].String(), api.PinModeDirect
		}
		e.Name = cmp.Or(e.Name, strings.TrimSuffix(name, ".car"))
	}
	partial := func(c cid.Cid) bool { return r.checkComplete(ctx, pinOf(c, e)) != nil }
	if len(roots) == 0 || slices.ContainsFunc(roots, partial) {
		err = importCAR(ctx, in, func(b blocks.Block) error { return r.store(ctx, b) })
	}
	if err != nil || e.Published != nil {
		return err
	}
	if len(roots) == 0 {
		r.note("%s has no root; its blocks stay only as parts of other pins", redacted(e.CAR))
	}
	for _, c := range roots {
		pin := func(ctx context.Context) error {
			if strings.HasPrefix(e.Name, "s3://") && e.Metadata["etag"] != "" {
				return r.report(ctx, c.String(), e.Name, r.storeObject(ctx, c, e.PinOptions))
			}
			return r.pinLocal(ctx, pinOf(c, e))
		}
		if partial(c) {
			r.afterwards(pin)
		} else if err := pin(ctx); err != nil {
			return err
		}
	}
	return nil
}

// storeObject puts an exported object into its bucket. It counts as a pin.
func (r *run) storeObject(ctx context.Context, c cid.Cid, as api.PinOptions) error {
	if err := r.checkComplete(ctx, api.PinCid(api.NewCid(c))); err != nil {
		return err
	}
	return r.retry(ctx, func() error {
		var content io.Reader
		if !r.dry {
			root, err := r.o.Node.DAG.Get(ctx, c)
			if err == nil {
				content, err = uio.NewDagReader(ctx, root, r.o.Node.DAG)
			}
			if err != nil {
				return err
			}
		}
		known, err := r.o.Buckets.AdoptObject(ctx, as, content)
		if err == nil {
			r.count(&r.now.Pins, known)
		}
		return err
	})
}

// publish creates a name of an export, unless the cluster has it with that version.
func (r *run) publish(ctx context.Context, c cid.Cid, as pinlist.Published) error {
	old, err := r.o.Sites.Get(ctx, as.Label)
	known := slices.ContainsFunc(old.Versions, func(v wire.Version) bool {
		return v.Cid == c.String()
	})
	if err == nil && !known {
		return fmt.Errorf("the cluster has other content under this label; publish %s under another", c)
	}
	if !known && !r.dry {
		if _, err := r.o.Sites.Change(ctx, as.Label, wire.NameRequest{Cid: c.String(),
			Title: as.Title, File: as.File, Over: wire.OverNothing}); err != nil {
			return err
		}
	}
	r.count(&r.now.Names, known)
	return nil
}

// readFolder reads the export lists in a folder or bucket, then its other CAR files. For any other
// object in a bucket, it pins the CID in the metadata.
func (r *run) readFolder(ctx context.Context) error {
	from, err := r.openFolder(ctx, r.request.From)
	if err != nil {
		return err
	}
	sizes, err := from.list(ctx)
	if err != nil {
		return fmt.Errorf("list %s: %w", r.request.From, err)
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(sizes)), func(name string) bool {
		// macOS keeps the attributes of a file in a companion file with this prefix.
		return r.request.Kind == wire.MoveFolder && strings.HasPrefix(path.Base(name), "._") &&
			(pinlist.IsCAR(name) || !isBucket(r.request.From))
	})
	objects, _ := from.(*bucket)
	if objects != nil && len(names) == 0 && pinlist.IsCAR(r.request.From) { // a single object
		names = make([]string, 1)
		objects.prefix, names[0] = path.Split(strings.TrimSuffix(objects.prefix, "/"))
	}
	unpack, taken := r.request.Kind == wire.MoveFolder, make(map[string]bool)
	for _, name := range names {
		if isList(name) && unpack {
			taken[name] = true
			if err := readExport(ctx, from, name, func(e pinlist.Entry) error {
				taken[e.CAR] = true
				return r.take(ctx, e, from.open)
			}); err != nil {
				return fmt.Errorf("read %s: %w", name, err)
			}
		}
	}
	var skipped, unlisted []string
	for _, name := range names {
		switch {
		case taken[name]:
		case unpack && pinlist.IsCAR(name):
			if isExported(name) {
				unlisted = append(unlisted, name)
			}
			err = r.take(ctx, pinlist.Entry{CAR: name}, from.open)
		case objects != nil:
			r.work.Go(func() error { return r.report(ctx, name, "", r.takeObject(ctx, objects, name)) })
		default:
			skipped = append(skipped, name)
		}
		if err != nil || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
	}
	r.noteFiles(skipped, "skipped, because only names that end with .car are read. Unpack or "+
		"rename any CAR files among them")
	r.noteFiles(unlisted, "pinned without the original name, because no pins.ndjson lists it. An "+
		"export is unfinished, or the pin was removed; adopt the list itself to take only its pins")
	if len(skipped) == len(names) {
		return fmt.Errorf("%s has no CAR files, and is not a kubo repository", r.request.From)
	}
	return nil
}

func (r *run) noteFiles(names []string, text string) {
	if len(names) > 0 {
		r.note("%s, such as %s: %s", human.Plural(len(names), "file"), names[0], text)
	}
}

// readExport calls f for each entry of an export's list, with the path of its file in the folder.
func readExport(ctx context.Context, from folder, list string, f func(pinlist.Entry) error) error {
	file, err := from.open(ctx, list)
	if err != nil {
		return err
	}
	defer file.Close()
	text, err := io.ReadAll(file) // a server would time out while the files are read
	if err != nil {
		return err
	}
	return pinlist.Read(bytes.NewReader(text), api.PinOptions{}, func(e pinlist.Entry) error {
		if e.CAR != "" {
			e.CAR = path.Join(path.Dir(list), path.Base(e.CAR))
		}
		return f(e)
	})
}

func (r *run) takeObject(ctx context.Context, from *bucket, name string) error {
	c, metadata, err := from.describe(ctx, name)
	if err != nil {
		return err
	}
	return r.fetchAndPin(ctx, api.PinWithOpts(api.NewCid(c),
		api.PinOptions{Name: from.prefix + name, Metadata: metadata}))
}
