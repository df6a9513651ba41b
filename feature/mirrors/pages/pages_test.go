package pages

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/test/fuzztest"
)

// store keeps blocks in memory, and counts their bytes.
type store struct {
	ipld.DAGService
	nodes     map[cid.Cid]ipld.Node
	bytes     int
	roundTrip time.Duration
}

func newStore() *store { return &store{nodes: make(map[cid.Cid]ipld.Node)} }

func (s *store) Add(_ context.Context, n ipld.Node) error {
	if s.nodes[n.Cid()] == nil {
		s.nodes[n.Cid()] = n
		s.bytes += len(n.RawData())
	}
	return nil
}

func (s *store) Get(_ context.Context, c cid.Cid) (ipld.Node, error) {
	<-time.After(s.roundTrip)
	if s.nodes[c] == nil {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return s.nodes[c].Copy(), nil
}

func (s *store) build(t *testing.T, entries []Entry) ipld.Node {
	t.Helper()
	set := Set{Dir: t.TempDir()}
	defer set.Close()
	for _, e := range entries {
		if err := set.Add(e); err != nil {
			t.Fatal(err)
		}
	}
	root, err := Build(t.Context(), s, &set)
	if err != nil {
		t.Fatal(err)
	}
	return s.nodes[root]
}

func (s *store) read(root ipld.Node, maxBytes int64) (all []Entry, err error) {
	err = Read(context.Background(), s, root, maxBytes, func(e Entry) error {
		all = append(all, e)
		return nil
	})
	return all, err
}

func (s *store) folder(children ...ipld.Node) ipld.Node {
	folder := newFolder()
	for i, n := range children {
		_ = addChild(context.Background(), s, folder, fmt.Sprint(i), n)
	}
	return folder
}

func (s *store) list(marker string, top ipld.Node) ipld.Node {
	root := newFolder()
	_ = addChild(context.Background(), s, root, markerName, file(marker))
	if top != nil {
		_ = addChild(context.Background(), s, root, topName, top)
	}
	return root
}

func file(text string) ipld.Node { return merkledag.NewRawNode([]byte(text)) }

func someEntries(n int, name string) (all []Entry) {
	for i := range n {
		all = append(all, Entry{file(fmt.Sprint(i)).Cid(), fmt.Sprint(name, i), i%7 == 0, uint64(i)})
	}
	return all
}

func TestReadReturnsWhatWasBuilt(t *testing.T) {
	for name, row := range map[string]struct {
		entries []Entry
		blocks  int
	}{
		"empty":      {nil, 3},
		"full page":  {someEntries(1000, "\"ä\n"), 3},
		"split":      {someEntries(1001, ""), 19},
		"long names": {someEntries(200, strings.Repeat("x", 1000)), 19},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, start := newStore(), time.Now()
			s.roundTrip = time.Second
			root := s.build(t, row.entries)
			got, err := s.read(root, int64(s.bytes))
			if trips := time.Since(start) / s.roundTrip; trips > 3 {
				t.Errorf("%s: %d round trips", name, trips)
			}
			if s.build(t, got) != root {
				t.Errorf("%s: the root depends on the order", name)
			}
			slices.SortFunc(got, func(a, b Entry) int { return int(a.Size) - int(b.Size) })
			if err != nil || !slices.Equal(got, row.entries) || len(s.nodes) != row.blocks {
				t.Errorf("%s: %d entries in %d blocks, %v", name, len(got), len(s.nodes), err)
			}
		})
	}
}

func TestEachCIDHasOneShortLine(t *testing.T) {
	s, c := newStore(), file("a").Cid()
	got, err := s.read(s.build(t, []Entry{{c, "a", true, 1}, {c, "c", false, 2},
		{c, strings.Repeat("b", 5000), false, 2}}), 2000)
	if err != nil || !slices.Equal(got, []Entry{{c, strings.Repeat("b", nameLength), false, 2}}) {
		t.Fatal(got, err)
	}
}

func TestOneChangeRewritesLittle(t *testing.T) {
	s, entries := newStore(), someEntries(100_001, "scans/1931/plate-")
	s.build(t, entries[1:])
	blocks, bytes := len(s.nodes), s.bytes
	s.build(t, entries)
	t.Logf("%d new bytes after %d", s.bytes-bytes, bytes)
	if len(s.nodes)-blocks != 4 || s.bytes-bytes > 70_000 {
		t.Errorf("%d new blocks with %d bytes", len(s.nodes)-blocks, s.bytes-bytes)
	}
}

const current = `{"version":1}`

func TestReadRefusesInvalidLists(t *testing.T) {
	s := newStore()
	text := `{"cid":"` + file("a").Cid().String() + "\"}\n"
	page := merkledag.NodeWithData(unixfs.FilePBData([]byte(text), uint64(len(text))))
	nested := func(n ipld.Node, levels, width int) ipld.Node {
		for range levels {
			n = s.folder(slices.Repeat([]ipld.Node{n}, width)...)
		}
		return s.list(current, n)
	}
	incomplete := s.list(current, s.folder(page, file("lost")))
	delete(s.nodes, file("lost").Cid())
	chunked := merkledag.NodeWithData(unixfs.FilePBData(nil, 0))
	_ = chunked.AddNodeLink("", page)
	large := file(text + strings.Repeat(" ", 1<<20))
	for want, root := range map[string]ipld.Node{
		"is not a folder with":    s.folder(page),
		"upgrade underlay":        s.list(`{"version":2}`, page),
		"has no version":          s.list(`{}`, page),
		"has neither":             s.list(current, nil),
		"could not find":          incomplete,
		"line 2":                  s.list(current, file(text+`{"cid":"x"}`)),
		"invalid character":       s.list(current, file("pins: [bafkqaaa]")),
		"line 1":                  s.list(current, file(`{"car":"a.car"}`)),
		"not a file of one block": s.list(current, chunked),
		"more than 16 levels":     nested(page, maxLevels, 1),
		"more than 131072 blocks": nested(file(""), 2, 400),
		"more than 9000000 bytes": nested(large, 1, 9),
	} {
		if _, err := s.read(root, 9e6); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	stop := errors.New("stop")
	err := Read(t.Context(), s, nested(page, 3, 2), 9e6, func(Entry) error { return stop })
	if !errors.Is(err, stop) {
		t.Errorf("got %v, want the caller's error", err)
	}
}

func FuzzRead(f *testing.F) {
	text := `{"cid":"` + file("a").Cid().String() + `","name":"a","mode":"direct","size":1}`
	fuzztest.Add(f, current, text, newStore().folder(file(text), file(text)).RawData())
	f.Fuzz(func(t *testing.T, marker, page string, block []byte) {
		s := newStore()
		children := []ipld.Node{file(page)}
		if n, err := merkledag.DecodeProtobuf(block); err == nil {
			children = append(children, n)
			_, _ = s.read(n, 1<<16)
		}
		got, _ := s.read(s.list(marker, s.folder(children...)), 1<<16)
		if slices.ContainsFunc(got, func(e Entry) bool { return !e.Cid.Defined() }) {
			t.Fatal("an entry has no CID")
		}
		if _, err := s.read(s.build(t, got), 1<<30); err != nil {
			t.Fatalf("the entries cannot be listed again: %v", err)
		}
	})
}
