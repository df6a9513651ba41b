package moves

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/verifcid"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/peer/ipfs"
	stored "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/exchange"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// maxFailedWrites is the number of consecutive failed writes that end an export. The fault is then
// in the target, and not in the items.
const maxFailedWrites = 2 * workers

// countingWriter counts the bytes that it writes.
type countingWriter struct {
	io.Writer
	bytes int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	return c.Writer.Write(p)
}

// exportFile writes a CAR file unless it is already complete, and records its name and size in its
// list entries. A failure is reported as a problem; only many failures in a row end the export.
func (r *run) exportFile(ctx context.Context, to folder.Folder, file *exportedFile) error {
	first := *file.entries[0]
	c, err := cid.Decode(first.Cid)
	if err == nil {
		err = verifcid.ValidateCid(verifcid.DefaultAllowlist, c)
	}
	if err != nil {
		return r.report(ctx, first.Cid, first.Name,
			missingError{fmt.Errorf("no peer can hold it: %w", err)})
	}
	err = r.ensureFile(ctx, to, file, pinOf(c, first))
	if missing, ok := errors.AsType[missingError](err); ok {
		return r.report(ctx, first.Cid, first.Name, errors.Join(missing, r.savePartial(ctx, to, file, c)))
	}
	if err != nil {
		err = fmt.Errorf("write %s: %w", file.name, err)
		if !errors.Is(err, syscall.ENAMETOOLONG) && r.failedWrites.Add(1) >= maxFailedWrites {
			return err
		}
		return r.report(ctx, first.Cid, first.Name, err)
	}
	if !file.complete {
		r.failedWrites.Store(0)
	}
	for _, e := range file.entries {
		e.CAR = file.name
		e.CARBytes = file.size
		if e.Published != nil {
			r.count(&r.record.Names, file.complete)
		} else {
			r.count(&r.record.Pins, file.complete)
		}
	}
	return nil
}

// ensureFile writes a CAR file, unless the file is known to be complete or already has the
// expected size.
func (r *run) ensureFile(ctx context.Context, to folder.Folder, file *exportedFile,
	pin clusterapi.Pin) error {
	if file.complete {
		return nil
	}
	measure := sync.OnceValues(func() (int64, error) {
		wanted := &countingWriter{Writer: io.Discard}
		err := r.writeCAR(ctx, wanted, pin, func(int) {})
		return wanted.bytes, err
	})
	if file.size > 0 {
		wanted, err := measure()
		if err != nil {
			for _, e := range file.entries {
				// Keep the existing file in the list, because it may be the only complete copy of the content.
				e.CAR = file.name
			}
			return err
		}
		if wanted == file.size {
			file.complete = true
			return nil
		}
	}
	write := func(w io.Writer) error {
		written := &countingWriter{Writer: w}
		err := r.writeCAR(ctx, written, pin, r.countBytes)
		file.size = written.bytes
		return err
	}
	if r.dry {
		return write(io.Discard)
	}
	// For a huge file, createFile passes the size to the target in advance. A file that is being
	// replaced also counts as huge, because its size has already been computed.
	huge := file.size > 0 || folder.IsBucket(r.request.To) && r.declaresHugeSize(ctx, pin.Cid.Cid)
	return createFile(ctx, to, file.name, huge, measure, write)
}

// createFile writes a file that may be too large for a multipart upload with the default part size.
// Computing the size in advance reads all blocks, so createFile does that only for a file marked as
// huge, or after the bucket has refused the file as too large.
func createFile(ctx context.Context, to folder.Folder, name string, huge bool,
	measure func() (int64, error), write func(io.Writer) error) error {
	if !huge {
		if err := to.Create(ctx, name, write); !errors.Is(err, folder.ErrTooLarge) {
			return err
		}
	}
	size, err := measure()
	if err != nil {
		return err
	}
	return to.Create(ctx, name, func(w io.Writer) error {
		if err := folder.SetSizeHint(w, size); err != nil {
			return err
		}
		return write(w)
	})
}

// hugeBytes is the size above which a pin's CAR size is computed before its upload to a bucket.
const hugeBytes = 64 << 30

// declaresHugeSize reports whether root is a local dag-pb block that declares a size above
// hugeBytes.
func (r *run) declaresHugeSize(ctx context.Context, root cid.Cid) bool {
	if root.Type() != cid.DagProtobuf {
		return false
	}
	b, err := r.o.Node.Blockstore.Get(ctx, root)
	if err != nil {
		return false
	}
	node, err := merkledag.DecodeProtobufBlock(b)
	if err != nil {
		return false
	}
	size, err := node.Size()
	return err == nil && size > hugeBytes
}

// newCAR writes the header of a CAR, and returns the function that appends a block. The library's
// writer would keep an index of all blocks in memory.
func newCAR(w io.Writer, root cid.Cid) (put func(blocks.Block) error, err error) {
	// The wrapper hides the method WriteAt, with which the CAR library would write the header without
	// advancing the file's offset.
	inOrder := struct{ io.Writer }{w}
	_, err = storage.NewWritable(inOrder, []cid.Cid{root}, car.WriteAsCarV1(true))
	return func(b blocks.Block) error {
		c := b.Cid()
		if dags.IsInline(c) {
			return nil
		}
		head := binary.AppendUvarint(nil, uint64(c.ByteLen()+len(b.RawData())))
		if _, err := w.Write(append(head, c.KeyString()...)); err != nil {
			return err
		}
		_, err := w.Write(b.RawData())
		return err
	}, err
}

// writeCAR writes a pin as a CAR. Blocks fetched from other members are only cached here.
func (r *run) writeCAR(ctx context.Context, w io.Writer, pin clusterapi.Pin,
	copied func(int)) error {
	// A dry run does not search the network for a pin that no member holds.
	if r.dry && r.checkComplete(ctx, pin) != nil {
		s, err := r.o.Pinset.Summaries(ctx, []clusterapi.Cid{pin.Cid})
		if err == nil && s[0].Wanted() > 0 && s[0].Held() == 0 {
			return missingError{errUnheld}
		}
	}
	put, err := newCAR(w, pin.Cid.Cid)
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(stored.CacheOnly(ctx))
	defer end()
	source := readahead.New(r.o.Node.Blocks, ipfs.ColdReads(r.o.Node))
	ctx, ahead := source.Start(ctx,
		readahead.Link{Cid: pin.Cid.Cid, Scope: readahead.Depth(int(pin.MaxDepth))})
	defer ahead.Close()
	return r.walk(ctx, pin, func(c cid.Cid) ([]cid.Cid, error) {
		limited, cancel := context.WithTimeout(ctx, r.stallTimeout)
		defer cancel()
		b, err := source.Blocks.GetBlock(limited, c)
		if errors.Is(err, packs.ErrCannotRead) {
			return nil, err
		}
		if err != nil {
			return nil, missingError{fmt.Errorf("no peer has sent block %s: %w", c, err)}
		}
		links, err := dags.DecodeLinks(b)
		if err != nil && pin.MaxDepth != 0 {
			return nil, missingError{fmt.Errorf("decode block %s: %w", c, err)}
		}
		copied(len(b.RawData()))
		return links, put(b)
	})
}

// savePartial exports the available blocks of incomplete content without a claim, such as a file
// tree. One missing file must not keep the rest of the tree out of the export.
func (r *run) savePartial(ctx context.Context, to folder.Folder, file *exportedFile,
	root cid.Cid) error {
	// Entries without a claim come last, so the last entry shows whether there are any.
	last := file.entries[len(file.entries)-1]
	if r.dry || last.CAR != "" || last.KeptBy.Claim != "" {
		return nil
	}
	get, err := r.memberReader(ctx)
	if err != nil {
		return err
	}
	if b, err := get(root); b == nil {
		return err
	}
	name := root.String() + partialSuffix
	write := func(w io.Writer, copied func(int)) error {
		put, err := newCAR(w, root)
		if err != nil {
			return err
		}
		return r.walk(ctx, clusterapi.PinCid(clusterapi.NewCid(root)),
			func(c cid.Cid) ([]cid.Cid, error) {
				b, err := get(c)
				if b == nil {
					return nil, err
				}
				links, _ := dags.DecodeLinks(b) // an undecodable block is saved without its links
				copied(len(b.RawData()))
				return links, put(b)
			})
	}
	err = createFile(ctx, to, name, false, func() (int64, error) {
		wanted := &countingWriter{Writer: io.Discard}
		err := write(wanted, func(int) {})
		return wanted.bytes, err
	}, func(w io.Writer) error { return write(w, r.countBytes) })
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	for _, e := range file.entries {
		e.CAR = name
	}
	return nil
}

// memberReader returns a function that reads a block from this peer or another member. The function
// returns nil for an unavailable block, and an error only for a held one that cannot be read now.
func (r *run) memberReader(ctx context.Context) (func(cid.Cid) (blocks.Block, error), error) {
	members, err := ipfs.Members(r.o.Node)
	if err != nil {
		return nil, err
	}
	source := members.NewSource()
	return func(c cid.Cid) (blocks.Block, error) {
		if verifcid.ValidateCid(verifcid.DefaultAllowlist, c) != nil {
			return nil, nil
		}
		b, err := r.o.Node.Blockstore.Get(ctx, c)
		if err != nil && !errors.Is(err, packs.ErrCannotRead) {
			b, _, err = source.Get(exchange.Bulk(ctx), c)
		}
		if errors.Is(err, packs.ErrCannotRead) {
			return nil, err
		}
		// After other errors the block is unavailable. The caller's walk notices a cancelled ctx.
		return b, nil
	}, nil
}
