package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/ipfs/carfile"
)

// openCAR reads the header of a CAR file.
func openCAR(file io.Reader) (*carfile.File, error) {
	in, err := carfile.Open(file)
	if err != nil {
		return nil, fmt.Errorf("it is not a CAR file: %w", err)
	}
	return in, nil
}

// importCAR imports the blocks of a file, and names the remedy if it is truncated.
func importCAR(ctx context.Context, in *carfile.File, store func(blocks.Block) error) error {
	_, err := in.Import(ctx, store)
	bad, ok := errors.AsType[*carfile.BlockError](err)
	if ok && errors.Is(bad, io.ErrUnexpectedEOF) {
		return fmt.Errorf("it is truncated in block %d; copy or download it again", bad.Number)
	}
	return err
}

// adoptCAR adopts the CAR file of an entry.
func (r *run) adoptCAR(ctx context.Context, d *round, e pinlist.Entry, open opener) error {
	if c, err := parse.CID(e.Cid); err == nil && e.Published != nil {
		r.deferStep(func(ctx context.Context, _ *round) error {
			return r.predictMissing(ctx, pinOf(c, e))
		})
	}
	file, err := open(ctx, e.CAR)
	if err != nil {
		return err
	}
	defer file.Close()
	return r.readCAR(ctx, d, file, e)
}

// readCAR stores the blocks of a CAR file, unless this peer already holds its roots. It pins the
// entry's CID. If the entry has none, it pins the file's roots under the file's name.
func (r *run) readCAR(ctx context.Context, d *round, file io.Reader, e pinlist.Entry) error {
	in, err := openCAR(file)
	if err != nil {
		return err
	}
	roots := in.Roots
	if c, err := parse.CID(e.Cid); err == nil {
		roots = []cid.Cid{c}
	} else {
		e = namedAfterFile(e, roots)
	}
	if len(roots) == 0 {
		return r.readRootless(ctx, d, in, redacted(e.CAR))
	}
	isMissing := func(c cid.Cid) bool {
		// After an error the root counts as not held, so the CAR file is imported.
		held, _ := r.o.Local.Has(ctx, pinOf(c, e))
		return !held
	}
	if slices.ContainsFunc(roots, isMissing) {
		err := importCAR(ctx, in, func(b blocks.Block) error { return r.store(ctx, b) })
		if err != nil {
			return err
		}
	}
	for _, c := range roots {
		// The root of a published name gets no pin, because the name itself keeps the content.
		if e.Published != nil {
			r.shards.add(pinOf(c, e))
			d.noteDeferred(pinOf(c, e))
		} else if err := r.adoptWhenComplete(ctx, d, c, e); err != nil {
			return err
		}
	}
	return nil
}

// namedAfterFile derives an entry's default pin name and its pin mode from the name of its CAR
// file. It is used for entries without a CID.
func namedAfterFile(e pinlist.Entry, roots []cid.Cid) pinlist.Entry {
	name := path.Base(redacted(e.CAR))
	if len(roots) == 1 && name == roots[0].String()+directSuffix {
		name = roots[0].String()
		e.Mode = clusterapi.PinModeDirect
	}
	e.Name = cmp.Or(e.Name, strings.TrimSuffix(name, ".car"))
	return e
}

// adoptRoot pins the root of a CAR file, or stores it as the object that it was exported from.
func (r *run) adoptRoot(ctx context.Context, d *round, c cid.Cid, e pinlist.Entry) error {
	isObject := strings.HasPrefix(e.Name, "s3://") && e.Metadata["etag"] != ""
	ofBucket := e.KeptBy == nil || strings.HasPrefix(e.KeptBy.Claim, authz.ForBucket)
	if !ofBucket || !isObject && !s3.IsRedacted(e.PinOptions) {
		return r.pinEntry(ctx, c, e, func(ctx context.Context, pin clusterapi.Pin) error {
			return r.pinLocal(ctx, d.write, pin)
		})
	}
	err := r.storeObject(ctx, c, e)
	return r.report(ctx, c.String(), e.Name, err)
}
