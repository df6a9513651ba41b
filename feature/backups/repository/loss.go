package repository

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"syscall"

	"github.com/underlay/underlay/internal/folder"
)

// This file tells a lost file from a destination that answers wrongly for a while, as a proxy or a
// network volume may.

// errWrongAnswers reports an outage, and says nothing about any one file.
var errWrongAnswers = errors.New("the destination returns wrong bytes or errors for all files; " +
	"check its volume, and any proxy before it, or choose another if they are really damaged")

// isLost reports whether an error is a lasting fact about a file, such as a bad sector, and not a
// failure to read it.
func isLost(err error) bool {
	return errors.Is(err, errDamaged) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EIO)
}

// isUnreadable is isLost, or true for a file that must be thawed first.
func isUnreadable(err error) bool { return isLost(err) || errors.Is(err, folder.ErrArchived) }

// confirmLoss calls read, which checks a file. A loss takes two wrong answers, and a right one
// between them.
func (repo *Repository) confirmLoss(ctx context.Context, read func() error) error {
	if err := read(); !isLost(err) {
		return err
	}
	if err := repo.checkAnswers(ctx); err != nil {
		return err
	}
	return read()
}

// checkAnswers returns nil if some part or pack begins as all of them do. One file alone cannot
// tell, so it passes.
func (repo *Repository) checkAnswers(ctx context.Context) error {
	const zstdMagic = "\x28\xb5\x2f\xfd"
	wrong := 0
	for _, kind := range [][2]string{{partsDir, zstdMagic}, {packsDir, carHeader}} {
		listed, err := repo.listing(ctx, kind[0])
		if err != nil {
			return err
		}
		files := slices.DeleteFunc(slices.Sorted(maps.Keys(listed)), func(file string) bool {
			_, ours := nameOf(file)
			return !ours || listed[file].Size == 0
		})
		const samples = 3 // of all ages
		for some := range slices.Chunk(files, len(files)/samples+1) {
			switch err := repo.checkStart(ctx, some[0], kind[1]); {
			case err == nil, errors.Is(err, folder.ErrArchived):
				return nil
			case !isLost(err):
				return err
			}
			wrong++
		}
	}
	if wrong > 1 {
		return errWrongAnswers
	}
	return nil
}

// checkStart compares the first bytes of a file. It reads them as a stream and as a range, because
// a proxy may spoil only one of these.
func (repo *Repository) checkStart(ctx context.Context, file, want string) error {
	streamed, err := repo.readFile(ctx, file, int64(len(want)), nil)
	if err != nil {
		return err
	}
	ranged := make([]byte, len(want))
	if _, err := repo.o.Folder.ReadAt(ctx, file, ranged, 0); err != nil && err != io.EOF {
		return err
	}
	if string(streamed) != want || string(ranged) != want {
		return errDamaged
	}
	return nil
}
