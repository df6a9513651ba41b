// Package pages writes and reads a published list: a UnixFS folder with a marker file, and with the
// pins as JSON lines in pages. docs/reference/formats.md describes the format.
//
// CIDs are text and not links, so the holders of a list need none of the listed content.
package pages

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// Mirrors refuse a list above these limits.
const (
	MaxEntries = 1 << 20
	MaxBytes   = 256 << 20
)

const (
	direct     = "direct"
	markerName = "underlay-list.json"
	version    = 1
	// topName is the name of the folder with the pages. With pageSuffix it names the only page.
	topName    = "pins"
	pageSuffix = ".jsonl"

	// A page above one of these limits becomes a folder, with an entry for each next digit.
	pageLines = 1000
	pageBytes = 128 << 10
	// nameLength is the number of characters after which a name is cut, so that a line fits a page.
	nameLength = 1024
)

// marker is the content of the marker file.
type marker struct {
	Version int `json:"version"`
}

// Entry is a pin to be listed.
type Entry struct {
	Cid    cid.Cid
	Name   string
	Direct bool
	Size   uint64 // 0 if unknown
}

// line is an entry with its place in the list. Only the lines of one page are encoded at a time.
type line struct {
	*Entry
	hash string // of the CID, in hex. The digest inside a CID may be short, or not random.
}

// Build stores a list and returns its root, which does not depend on the order of the entries. It
// lists each CID once, and prefers a recursive entry. Blocks are added before their parents. It
// holds one part of the entries in memory at a time.
func Build(ctx context.Context, dag ipld.NodeAdder, entries *Set) (cid.Cid, error) {
	root := newFolder()
	err := addChild(ctx, dag, root, markerName, merkledag.NewRawNode(jsonLine(marker{version})))
	if err == nil {
		err = addSet(ctx, dag, root, entries)
	}
	if size, _ := root.Size(); errors.Is(err, errTooLarge) || size > MaxBytes {
		return cid.Undef, errTooLarge
	}
	if err == nil {
		err = dag.Add(ctx, root)
	}
	if err != nil {
		return cid.Undef, fmt.Errorf("store the list: %w", err)
	}
	return root.Cid(), nil
}

// addSet adds the only page, or the folder of pages, to the root.
func addSet(ctx context.Context, dag ipld.NodeAdder, root *merkledag.ProtoNode, s *Set) error {
	folder, total := newFolder(), 0
	var pending []line // the lines that are in no page yet, because all may fit into one
	for number := range Parts {
		lines, err := linesOf(s, number)
		if err != nil {
			return err
		}
		if total += len(lines); total > MaxEntries {
			return errTooLarge
		}
		if pending = append(pending, lines...); total > pageLines {
			if err := addDigits(ctx, dag, folder, pending, 0); err != nil {
				return err
			}
			pending = nil
		}
	}
	if total <= pageLines {
		return addLines(ctx, dag, root, topName, pending, 0)
	}
	return addChild(ctx, dag, root, topName, folder)
}

// linesOf returns the sorted lines of a part, one for each CID.
func linesOf(s *Set, part int) ([]line, error) {
	entries, err := s.Part(part)
	lines := make([]line, len(entries))
	for i, e := range entries {
		hash := sha256.Sum256(e.Cid.Bytes())
		lines[i] = line{&entries[i], hex.EncodeToString(hash[:])}
	}
	slices.SortFunc(lines, compareLines)
	return slices.CompactFunc(lines, func(a, b line) bool { return a.hash == b.hash }), err
}

// fields is the JSON of a line.
type fields struct {
	Cid  string `json:"cid"`
	Name string `json:"name,omitempty"`
	Mode string `json:"mode,omitempty"`
	Size uint64 `json:"size,omitempty"`
}

func (e *Entry) encode() []byte {
	f := fields{Cid: e.Cid.String(), Name: shortName(e.Name), Size: e.Size}
	if e.Direct {
		f.Mode = direct
	}
	return jsonLine(f)
}

func shortName(name string) string { return fmt.Sprintf("%.*s", nameLength, name) }

func jsonLine(v any) []byte {
	text, _ := json.Marshal(v) // v has only strings and numbers
	return append(text, '\n')
}

func compareLines(a, b line) int {
	switch {
	case a.hash != b.hash:
		return cmp.Compare(a.hash, b.hash)
	case a.Direct == b.Direct:
		return bytes.Compare(a.encode(), b.encode())
	case a.Direct:
		return 1
	}
	return -1
}

// addLines adds a page or a folder of pages to parent. The hashes of the sorted lines agree in so
// many digits.
func addLines(ctx context.Context, dag ipld.NodeAdder, parent *merkledag.ProtoNode, name string,
	lines []line, digits int) error {
	if page, fits := pageOf(lines); fits {
		return addChild(ctx, dag, parent, name+pageSuffix, merkledag.NewRawNode(page))
	}
	folder := newFolder()
	if err := addDigits(ctx, dag, folder, lines, digits); err != nil {
		return err
	}
	return addChild(ctx, dag, parent, name, folder)
}

// addDigits adds an entry to a folder for each next digit of the lines' hashes.
func addDigits(ctx context.Context, dag ipld.NodeAdder, folder *merkledag.ProtoNode, lines []line,
	digits int) error {
	for len(lines) > 0 {
		digit := lines[0].hash[digits]
		n := slices.IndexFunc(lines, func(l line) bool { return l.hash[digits] != digit })
		if n < 0 {
			n = len(lines)
		}
		if err := addLines(ctx, dag, folder, string(digit), lines[:n], digits+1); err != nil {
			return err
		}
		lines = lines[n:]
	}
	return nil
}

func pageOf(lines []line) (page []byte, fits bool) {
	if len(lines) > pageLines {
		return nil, false
	}
	texts := make([][]byte, len(lines))
	for i, l := range lines {
		texts[i] = l.encode()
	}
	page = slices.Concat(texts...)
	return page, len(page) <= pageBytes || len(lines) == 1
}

func newFolder() *merkledag.ProtoNode {
	folder := unixfs.EmptyDirNode()
	_ = folder.SetCidBuilder(merkledag.V1CidPrefix()) // fails only for an unknown hash
	return folder
}

func addChild(ctx context.Context, dag ipld.NodeAdder, parent *merkledag.ProtoNode, name string,
	child ipld.Node) error {
	if err := dag.Add(ctx, child); err != nil {
		return err
	}
	return parent.AddNodeLink(name, child)
}
