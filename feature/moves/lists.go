package moves

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/webget"
)

// opener opens a file that a list names.
type opener func(ctx context.Context, name string) (io.ReadCloser, error)

// readFile reads a CAR file or a list.
func (r *run) readFile(ctx context.Context) error {
	place := cmp.Or(r.request.From, r.file(r.id, "list"))
	openFile := r.openLocal
	if isWeb(place) {
		openFile = r.openOnWeb
	}
	car, list, err := openFile(ctx, place)
	if err != nil {
		return err
	}
	if car != nil {
		defer car.Close()
		return r.inRound(ctx, func(ctx context.Context, d *round) error {
			return r.readCAR(ctx, d, bufio.NewReader(car), pinlist.Entry{CAR: place})
		})
	}
	defer list.Close()
	if err := r.checkList(ctx, fromStart(list)); err != nil {
		return err
	}
	return pinlist.Read(fromStart(list), clusterapi.PinOptions{}, func(e pinlist.Entry) error {
		return r.adoptEntry(ctx, e, r.open)
	})
}

// headBytes is how much of a file is read to recognize its format.
const headBytes = 64

func fromStart(file *os.File) io.Reader { return io.NewSectionReader(file, 0, math.MaxInt64) }

// openLocal opens a file, and returns it either as a CAR file or as a list.
func (r *run) openLocal(_ context.Context, path string) (car io.ReadCloser, list *os.File,
	err error) {
	file, err := folder.OpenRegular(path)
	if err != nil {
		return nil, nil, err
	}
	// Peek fails for a file below headBytes, but still returns the bytes that the file has.
	head, _ := bufio.NewReader(fromStart(file)).Peek(headBytes)
	if beginsCAR(head) {
		return file, nil, nil
	}
	return nil, file, nil
}

// openOnWeb opens a URL, and returns it either as a CAR file or as a list. A list is downloaded to
// a temporary file, because it is read twice.
func (r *run) openOnWeb(ctx context.Context, url string) (car io.ReadCloser, list *os.File,
	err error) {
	source := &webSource{run: r}
	err = source.retry(ctx, func() error {
		body, err := r.getFile(ctx, url)
		if err != nil {
			return err
		}
		in := bufio.NewReader(body)
		head, err := in.Peek(headBytes)
		if beginsCAR(head) {
			car = source.resumable(ctx, readCloser{in, body}, url, "*/*")
			return nil
		}
		defer body.Close()
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("download the list: %w", err)
		}
		list, err = r.saveList(in)
		return err
	})
	return car, list, err
}

// otherPages is the item in the problem of a list that announces another page.
const otherPages = "other pages"

// getFile requests the source of a move, which may be a list unless it is named like a CAR file.
func (r *run) getFile(ctx context.Context, url string) (io.ReadCloser, error) {
	header := http.Header{"Accept": {"*/*"}}
	if pinlist.IsCAR(redacted(url)) {
		return webget.Get(ctx, r.web, url, header)
	}
	body, hasNextPage, err := webget.GetList(ctx, r.web, url, header)
	if hasNextPage {
		// An error of report means that ctx has ended, which the read of the body reports too.
		_ = r.report(ctx, otherPages, "", errors.New(pinlist.LinkedPage+"; adopt the URL of each "+
			"other page too"))
	}
	return body, err
}

type readCloser struct {
	io.Reader
	io.Closer
}

// webListBytes is the maximum size of a downloaded list, which is stored in a temporary file.
const webListBytes = 4 << 30

// saveList copies a list into a file that disappears when it is closed.
func (r *run) saveList(from io.Reader) (*os.File, error) {
	file, err := os.CreateTemp(r.o.Dir, "download")
	if err != nil {
		return nil, err
	}
	// Unlink the open file, so that closing frees its space. A failure only leaves the file behind.
	_ = os.Remove(file.Name())
	size, err := io.Copy(file, io.LimitReader(from, webListBytes+1))
	if size > webListBytes {
		err = fmt.Errorf("it is larger than %d GiB; adopt it as a file", webListBytes>>30)
	}
	if err != nil {
		_ = file.Close() // an error does not matter, because the file is discarded
		return nil, fmt.Errorf("download the list: %w", err)
	}
	return file, nil
}

// checkList reads a list without pinning. It reports each invalid entry, and then refuses the whole
// list, because the other entries may be misread too.
func (r *run) checkList(ctx context.Context, list io.Reader) error {
	entries, faults := 0, 0
	notes, err := pinlist.ReadWithNotes(list, clusterapi.PinOptions{}, func(e pinlist.Entry) error {
		entries++
		_, err := e.Root()
		if err != nil {
			faults++
		}
		return r.report(ctx, e.Place(), e.Name, err)
	})
	for _, note := range notes {
		r.note("%s", note)
	}
	if errors.Is(err, pinlist.ErrMorePages) {
		err = r.report(ctx, otherPages, "", err)
	}
	switch {
	case err != nil:
		return fmt.Errorf("nothing was pinned: %w", err)
	case faults > 0:
		return fmt.Errorf("nothing was pinned, because the list has %s; correct or remove each, and "+
			"repeat the move", human.Plural(faults, "invalid item"))
	case entries == 0 && len(notes) == 0:
		return errors.New("the list is empty")
	}
	return nil
}

// beginsCAR reports whether the first bytes of a file contain the first CBOR key of a CAR header.
func beginsCAR(head []byte) bool {
	keys := []string{"\xa2eroots", "\xa1gversion", "\xa2gversion"}
	return slices.ContainsFunc(keys,
		func(key string) bool { return bytes.Contains(head, []byte(key)) })
}

// open opens a path or URL that a list names. A name in a list from the web is resolved against the
// list's URL, so such a list cannot name local files.
func (r *run) open(ctx context.Context, name string) (io.ReadCloser, error) {
	from := r.request.From
	switch {
	case isWeb(name):
	case isWeb(from):
		base, _ := url.Parse(from) // cannot fail, because isWeb has already parsed this URL
		path, query, _ := strings.Cut(name, "?")
		name = base.ResolveReference(&url.URL{Path: path, RawQuery: query}).String()
	case filepath.IsAbs(name):
		return folder.OpenRegular(name)
	case from == "":
		return nil, errors.New("a list must name CAR files by URL or by absolute path")
	default:
		return folder.OpenRegular(filepath.Join(filepath.Dir(from), name))
	}
	return (&webSource{run: r}).getCAR(ctx, name, "*/*")
}

// pinOf returns the pin of an entry.
func pinOf(c cid.Cid, e pinlist.Entry) clusterapi.Pin {
	pin := clusterapi.PinWithOpts(clusterapi.NewCid(c), pinmerge.Import(e.PinOptions))
	pin.Timestamp = e.Timestamp
	return pin
}

// adoptEntry adopts an entry of a list.
func (r *run) adoptEntry(ctx context.Context, e pinlist.Entry, open opener) error {
	c, err := e.Root()
	switch {
	case err != nil:
		return r.report(ctx, e.Place(), e.Name, err)
	case needsRecord(e):
		if claimed, err := r.isClaimed(ctx, c, e); err != nil || !claimed {
			r.note("skipped earlier versions and parts of private objects; restore a backup with their " +
				"keys, and adopt again")
			return err
		}
		if e.CAR == "" {
			return r.pinEntry(ctx, c, e, r.pinRemote)
		}
	case e.Published != nil:
		r.deferStep(func(ctx context.Context, _ *round) error {
			kept, err := r.skipIfOwned(ctx, c, e, &r.record.Names)
			if !kept && err == nil {
				err = r.publish(ctx, c, *e.Published)
			}
			return r.report(ctx, "name "+e.Published.Label, "", err)
		})
	case e.CAR == "":
		return r.pinEntry(ctx, c, e, r.pinRemote)
	}
	if e.CAR != "" {
		r.group.Go(func() error {
			err := r.inRoundWithRetry(ctx, func(ctx context.Context, d *round) error {
				return r.adoptCAR(ctx, d, e, open)
			})
			return r.report(ctx, redacted(e.CAR), e.Name, err)
		})
	}
	return ctx.Err()
}
