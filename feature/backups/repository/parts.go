package repository

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/klauspost/compress/zstd"
)

// The parts of a snapshot.
const (
	statePart = "state" // a backup file
	rootsPart = "roots" // the content to keep
	packsPart = "packs" // the packs that have it
)

const (
	partWindow = 4 << 20 // zstd's window size
	partBuffer = 64 << 10
	maxRoot    = 16 << 20 // bytes of a root's record
)

// Part is a compressed part of a snapshot, in a temporary file. Close must be called.
type Part struct {
	file *os.File
	size int64
	sum  string
}

// compressed returns the bytes of the file from their start.
func (p *Part) compressed() io.Reader { return io.NewSectionReader(p.file, 0, p.size) }

// Open returns the plain bytes from their start.
func (p *Part) Open() io.Reader {
	// The options are valid. A decoder without concurrency needs no Close.
	in, _ := zstd.NewReader(p.compressed(), zstd.WithDecoderConcurrency(1),
		zstd.WithDecoderMaxWindow(partWindow))
	return in
}

// Close removes the file. The part may be nil.
func (p *Part) Close() {
	if p != nil {
		_ = p.file.Close() // nothing in it is needed any more
	}
}

// storePart returns a part with the bytes that write produces.
func (repo *Repository) storePart(write func(io.Writer) error) (*Part, error) {
	file, err := repo.tempFile()
	if err != nil {
		return nil, fmt.Errorf("create a temporary file: %w", err)
	}
	sum := sha256.New()
	p := &Part{file: file}
	if err = write(io.MultiWriter(freeSpaceGuard{repo.o.Dir}, file, sum)); err == nil {
		p.size, err = file.Seek(0, io.SeekCurrent)
	}
	if err != nil {
		p.Close()
		return nil, err
	}
	p.sum = hex.EncodeToString(sum.Sum(nil))
	return p, nil
}

// compress is storePart for bytes that are not compressed yet.
func (repo *Repository) compress(write func(io.Writer) error) (*Part, error) {
	return repo.storePart(func(w io.Writer) error {
		out, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithWindowSize(partWindow), zstd.WithZeroFrames(true))
		if err != nil {
			return err
		}
		err = write(out)
		return cmp.Or(err, out.Close())
	})
}

// State downloads the state of a snapshot, and checks it. If note is set, it records damage.
func (repo *Repository) State(ctx context.Context, s Snapshot, note bool) (*Part, error) {
	if note {
		return repo.downloadOrNote(ctx, s, statePart)
	}
	return repo.download(ctx, s, statePart)
}

// CheckRoots reads the roots of the snapshot with an ID, without which it serves no content.
func (repo *Repository) CheckRoots(ctx context.Context, id string) error {
	s, err := repo.readSnapshot(ctx, id)
	if err != nil {
		return err
	}
	roots, err := repo.download(ctx, s, rootsPart)
	roots.Close()
	return err
}

// downloadOrNote is download for a restore. It writes a damage note for a damaged part, once.
func (repo *Repository) downloadOrNote(ctx context.Context, s Snapshot,
	part string) (*Part, error) {
	p, err := repo.download(ctx, s, part)
	if isLost(err) && !errors.Is(err, fs.ErrNotExist) { // listings already show a missing part
		if notes, err := repo.listNotes(ctx); err == nil && len(notes[s.ID]) == 0 {
			_ = repo.writeNote(ctx, s.ID, wholePack) // see UnrecordedDamage
		}
	}
	return p, err
}

func (repo *Repository) download(ctx context.Context, s Snapshot,
	part string) (p *Part, err error) {
	err = repo.confirmLoss(ctx, func() (err error) {
		p, err = repo.downloadOnce(ctx, s, part)
		return err
	})
	return p, err
}

func (repo *Repository) downloadOnce(ctx context.Context, s Snapshot, part string) (*Part, error) {
	file := partFile(s.ID, part)
	in, err := repo.o.Folder.Open(ctx, file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	defer in.Close()
	p, err := repo.storePart(func(w io.Writer) error {
		_, err := io.Copy(w, io.LimitReader(in, cmp.Or(s.Sizes[part], math.MaxInt64)))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	if p.sum != s.Parts[part] {
		p.Close()
		return nil, fmt.Errorf("%s: %w", file, errDamaged)
	}
	return p, nil
}

// Root is content that a snapshot keeps.
type Root struct {
	Cid    cid.Cid
	Direct bool   // only this block
	Tree   bool   // a tree of files, and not a pin
	Name   string // for display
}

// The flags of a root's record.
const (
	flagDirect = 1 << iota
	flagTree
)

// appendRoot appends a root's record: its length, its flags, its CID and its name.
func appendRoot(b []byte, r Root) []byte {
	var flags byte
	if r.Direct {
		flags |= flagDirect
	}
	if r.Tree {
		flags |= flagTree
	}
	b = binary.AppendUvarint(b, uint64(1+r.Cid.ByteLen()+len(r.Name)))
	return append(append(append(b, flags), r.Cid.KeyString()...), r.Name...)
}

// eachRoot calls f for each record of a part with roots.
func (p *Part) eachRoot(f func(Root) error) error {
	in := bufio.NewReaderSize(p.Open(), partBuffer)
	for record := []byte(nil); ; {
		length, err := binary.ReadUvarint(in)
		if err == io.EOF {
			return nil
		}
		if err != nil || length == 0 || length > maxRoot {
			return errors.Join(errDamaged, err)
		}
		record = slices.Grow(record[:0], int(length))[:length]
		if _, err := io.ReadFull(in, record); err != nil {
			return errors.Join(errDamaged, err)
		}
		n, c, err := cid.CidFromBytes(record[1:])
		if err != nil {
			return errors.Join(errDamaged, err)
		}
		err = f(Root{c, record[0]&flagDirect != 0, record[0]&flagTree != 0, string(record[1+n:])})
		if err != nil {
			return err
		}
	}
}

// packUsage maps a pack's name to the approximate bytes that a snapshot needs from it.
type packUsage map[string]int64

func (u packUsage) write(w io.Writer) error {
	for _, name := range slices.Sorted(maps.Keys(u)) {
		if _, err := fmt.Fprintln(w, name, u[name]); err != nil {
			return err
		}
	}
	return nil
}

func (repo *Repository) usageOf(ctx context.Context, s Snapshot) (packUsage, error) {
	part, err := repo.download(ctx, s, packsPart)
	if err != nil {
		return nil, err
	}
	defer part.Close()
	u := make(packUsage)
	lines := bufio.NewScanner(part.Open())
	damaged := fmt.Errorf("%s: %w", partFile(s.ID, packsPart), errDamaged)
	for lines.Scan() {
		name, number, _ := strings.Cut(lines.Text(), " ")
		if u[name], err = strconv.ParseInt(number, 10, 64); err != nil || !isName(name) {
			return nil, damaged
		}
	}
	if lines.Err() != nil {
		return nil, damaged
	}
	return u, nil
}

// addTo enters the packs in a set.
func (u packUsage) addTo(names map[string]bool) {
	for name := range u {
		names[name] = true
	}
}
