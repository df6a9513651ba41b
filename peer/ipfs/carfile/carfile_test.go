package carfile

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/test/fuzztest"
)

// carOf returns a CAR file of version 1 with a block for each text. Its root is the block "one".
func carOf(t testing.TB, texts ...string) []byte {
	t.Helper()
	var file bytes.Buffer
	root := blocks.NewBlock([]byte("one")).Cid()
	writer, err := storage.NewWritable(&file, []cid.Cid{root}, car.WriteAsCarV1(true))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range texts {
		block := blocks.NewBlock([]byte(text))
		if err := writer.Put(t.Context(), block.Cid().KeyString(), block.RawData()); err != nil {
			t.Fatal(err)
		}
	}
	return file.Bytes()
}

func version2(t testing.TB, version1 []byte) []byte {
	t.Helper()
	var file bytes.Buffer
	if err := car.WrapV1(bytes.NewReader(version1), &file); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// failingSeeker is a reader like an uploaded file.
type failingSeeker struct{ io.Reader }

func (failingSeeker) Seek(int64, int) (int64, error) { return 0, errors.New("cannot seek") }

// importCase is a file, and the result of its import.
type importCase struct {
	name     string
	file     io.Reader
	stored   []string
	badBlock int   // 0: none
	cause    error // nil: any
}

func importCases(t *testing.T) []importCase {
	first, both := carOf(t, "one"), carOf(t, "one", "two")
	errNetwork := errors.New("connection lost")
	const prefix = car.PragmaSize + car.HeaderSize
	second, zeros := version2(t, both), make([]byte, 100_000)
	holed := slices.Concat(first, zeros, both[len(first):])
	padded := slices.Concat(second[:prefix], first, zeros[:len(both)-len(first)], []byte("index"))
	return []importCase{
		{name: "version 1", file: bytes.NewReader(both), stored: []string{"one", "two"}},
		{name: "version 2 with an index", file: bytes.NewReader(version2(t, both)),
			stored: []string{"one", "two"}},
		{name: "version 2 as an upload", file: failingSeeker{bytes.NewReader(version2(t, both))},
			stored: []string{"one", "two"}},
		{name: "no blocks", file: bytes.NewReader(carOf(t))},
		{name: "ends inside a block", file: bytes.NewReader(both[:len(both)-1]),
			stored: []string{"one"}, badBlock: 2, cause: io.ErrUnexpectedEOF},
		{name: "ends after the length of a block", file: bytes.NewReader(both[:len(first)+1]),
			stored: []string{"one"}, badBlock: 2, cause: io.ErrUnexpectedEOF},
		{name: "wrong hash", file: bytes.NewReader(bytes.Replace(both, []byte("two"), []byte("owt"), 1)),
			stored: []string{"one"}, badBlock: 2},
		{name: "one trailing zero", file: bytes.NewReader(slices.Concat(first, []byte{0})),
			stored: []string{"one"}},
		{name: "padded", file: bytes.NewReader(slices.Concat(first, zeros)), stored: []string{"one"}},
		{name: "version 2, padded inside", file: bytes.NewReader(padded), stored: []string{"one"}},
		{name: "version 2, padded outside", file: bytes.NewReader(slices.Concat(second, zeros)),
			stored: []string{"one", "two"}},
		{name: "block after zeros", file: bytes.NewReader(holed),
			stored: []string{"one"}, badBlock: 2, cause: errAfterPadding},
		{name: "version 2 ends between blocks", file: bytes.NewReader(second[:prefix+len(first)]),
			stored: []string{"one"}, badBlock: 2, cause: io.ErrUnexpectedEOF},
		{name: "ends inside a CID", file: bytes.NewReader(both[:len(first)+9]),
			stored: []string{"one"}, badBlock: 2, cause: io.ErrUnexpectedEOF},
		{name: "block of 1 GiB", file: bytes.NewReader(slices.Concat(first,
			[]byte("\x80\x80\x80\x80\x04"))),
			stored: []string{"one"}, badBlock: 2},
		{name: "reading fails", file: io.MultiReader(bytes.NewReader(first),
			iotest.ErrReader(errNetwork)),
			stored: []string{"one"}, badBlock: 2, cause: errNetwork},
	}
}

// largeCases have blocks that are hashed together.
func largeCases(t *testing.T) []importCase {
	var texts []string
	for i := range blockhash.Lanes + 5 {
		texts = append(texts, fmt.Sprintf("%0*d.", blockhash.MinBytes, i))
	}
	all := carOf(t, texts...)
	return []importCase{
		{name: "large blocks", file: bytes.NewReader(all), stored: texts},
		{name: "wrong hash among large blocks", stored: texts[:7], badBlock: 8,
			file: bytes.NewReader(bytes.Replace(all, []byte("00000007."), []byte("00000007!"), 1))},
		{name: "ends inside a large block", file: bytes.NewReader(all[:len(all)-1]),
			stored: texts[:len(texts)-1], badBlock: len(texts), cause: io.ErrUnexpectedEOF},
	}
}

func TestImport(t *testing.T) {
	for _, c := range append(importCases(t), largeCases(t)...) {
		t.Run(c.name, func(t *testing.T) {
			file, err := Open(c.file)
			if err != nil {
				t.Fatal(err)
			}
			if want := blocks.NewBlock([]byte("one")).Cid(); !slices.Equal(file.Roots, []cid.Cid{want}) {
				t.Errorf("the roots are %v, want %s", file.Roots, want)
			}
			var stored []string
			totals, err := file.Import(t.Context(), func(b blocks.Block) error {
				stored = append(stored, string(b.RawData()))
				return nil
			})
			want := Totals{Blocks: len(c.stored), Bytes: uint64(len(strings.Join(c.stored, "")))}
			if !slices.Equal(stored, c.stored) || totals != want {
				t.Errorf("stored %q with totals %v, want %q with %v", stored, totals, c.stored, want)
			}
			if c.badBlock == 0 && err == nil {
				return
			}
			bad, ok := errors.AsType[*BlockError](err)
			if !ok || bad.Number != c.badBlock || c.cause != nil && !errors.Is(err, c.cause) {
				t.Errorf("got %v, want block %d to fail with %v", err, c.badBlock, c.cause)
			}
		})
	}
}

// A client must send the bytes of a large block before the peer spends memory on them.
func TestStatedSizeCostsNoMemory(t *testing.T) {
	file := binary.AppendUvarint(carOf(t, "a"), 32<<20)
	file = append(file, cid.MustParse(Placeholder).Bytes()...)
	in, err := Open(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = in.Import(t.Context(), func(blocks.Block) error { return nil })
	runtime.ReadMemStats(&after)
	if spent := after.TotalAlloc - before.TotalAlloc; spent > 8<<20 ||
		!errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("got %v after %d bytes of memory", err, spent)
	}
}

func TestOpenRefusesOtherFiles(t *testing.T) {
	header := carOf(t)
	for _, file := range []string{"", "a list of CIDs\n", string(header[:len(header)-1])} {
		if _, err := Open(strings.NewReader(file)); err == nil {
			t.Errorf("%q was taken for a CAR file", file)
		}
	}
}

// Callers blame the file for a BlockError, so their own errors must stay as they are.
func TestImportStopsForItsCaller(t *testing.T) {
	for _, want := range []error{io.ErrShortWrite, context.Canceled} {
		file, err := Open(bytes.NewReader(carOf(t, "one", "two")))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		calls := 0
		_, err = file.Import(ctx, func(blocks.Block) error {
			calls++
			if want != context.Canceled {
				return want
			}
			cancel()
			return nil
		})
		cancel()
		if err != want || calls != 1 {
			t.Errorf("got %v after %d blocks, want %v after one", err, calls, want)
		}
	}
}

func FuzzImport(f *testing.F) {
	both := carOf(f, "one", "two")
	fuzztest.Add(f, both)
	fuzztest.Add(f, append(both, 0, 0))
	fuzztest.Add(f, version2(f, both))
	f.Fuzz(func(t *testing.T, raw []byte) {
		file, err := Open(bytes.NewReader(raw))
		if err != nil {
			return
		}
		totals, err := file.Import(t.Context(), func(b blocks.Block) error {
			sum, err := b.Cid().Prefix().Sum(b.RawData())
			if err != nil || !sum.Equals(b.Cid()) {
				t.Errorf("block %s does not match its CID: %v", b.Cid(), err)
			}
			return nil
		})
		if _, ok := errors.AsType[*BlockError](err); err != nil && !ok {
			t.Errorf("%v is not a BlockError", err)
		}
		if totals.Bytes > uint64(len(raw)) {
			t.Errorf("imported %d bytes from a file of %d", totals.Bytes, len(raw))
		}
	})
}
