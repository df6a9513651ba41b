package rpc

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"testing/iotest"

	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/files"
	dagtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/mod"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

// pieceRecorder keeps the content and the lengths of its writes.
type pieceRecorder struct {
	content []byte
	lengths []int
}

func (r *pieceRecorder) Write(p []byte) (int, error) {
	r.content, r.lengths = append(r.content, p...), append(r.lengths, len(p))
	return len(p), nil
}

// The modifier gets whole pieces however the bytes arrive, and then the error of a cut form.
func TestCostOfALargeWrite(t *testing.T) {
	content := testkit.Noise(1, writePiece+1)
	for end, want := range map[error]error{io.EOF: nil, io.ErrUnexpectedEOF: io.ErrUnexpectedEOF} {
		form := io.MultiReader(iotest.HalfReader(bytes.NewReader(content)), iotest.ErrReader(end))
		var modifier pieceRecorder
		_, err := io.Copy(&modifier, pieceFile{files.NewReaderFile(form)})
		if err != want || !bytes.Equal(modifier.content, content) ||
			!slices.Equal(modifier.lengths, []int{writePiece, 1}) {
			t.Errorf("got writes of %v bytes and %v, want %v", modifier.lengths, err, want)
		}
	}
}

// Pieces give the CID that kubo has when it reads its form in steps of 4 KiB.
func TestLargeWriteHasKubosCID(t *testing.T) {
	content := testkit.Noise(1, 5<<20)
	write := func(from io.Reader) cid.Cid {
		modifier, err := mod.NewDagModifier(t.Context(), unixfs.EmptyFileNode(), dagtest.Mock(),
			chunker.DefaultSplitter)
		testkit.Must(t, err)
		_, err = io.CopyBuffer(modifier, from, make([]byte, 4<<10))
		testkit.Must(t, err)
		root, err := modifier.GetNode()
		testkit.Must(t, err)
		return root.Cid()
	}
	want := write(struct{ io.Reader }{bytes.NewReader(content)}) // hides WriteTo
	if got := write(pieceFile{files.NewBytesFile(content)}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
