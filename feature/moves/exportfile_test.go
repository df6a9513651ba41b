package moves

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/underlay/underlay/internal/folder"
)

// narrowFolder refuses its first files as too large.
type narrowFolder struct {
	folder.Folder
	refusals, uploads int
}

func (f *narrowFolder) Create(_ context.Context, _ string, write func(io.Writer) error) error {
	if f.uploads++; f.uploads <= f.refusals {
		return folder.ErrTooLarge
	}
	return write(io.Discard)
}

func TestHugeFilesAreMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		huge                            bool
		refusals, uploads, measurements int
		want                            error
	}{
		"usual":      {false, 0, 1, 0, nil},
		"announced":  {true, 0, 1, 1, nil},
		"unexpected": {false, 1, 2, 1, nil},
		"too large":  {false, 9, 2, 1, folder.ErrTooLarge},
	} {
		to, measurements := &narrowFolder{refusals: c.refusals}, 0
		err := createFile(t.Context(), to, "file", c.huge,
			func() (int64, error) { measurements++; return 1 << 40, nil },
			func(io.Writer) error { return nil })
		if !errors.Is(err, c.want) || to.uploads != c.uploads || measurements != c.measurements {
			t.Errorf("%s: %v after %d uploads and %d measurements", name, err, to.uploads, measurements)
		}
	}
}
