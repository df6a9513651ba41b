package mirrors

import (
	"net/http"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

const (
	someCID  = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
	someName = "k51qzi5uqu5dlvj2baxnqndepeb86cbk3ng7n3i46uzyxzyqj2xjonzllnv0v8"
)

// sources maps texts to their normal forms; an empty one means a refusal.
func sources() map[string]string {
	return map[string]string{
		someCID:                                      "/ipfs/" + someCID,
		"ipfs://" + someCID + "/a b/":                "/ipfs/" + someCID + "/a b",
		"https://gw.example/ipfs/" + someCID:         "/ipfs/" + someCID,
		someName:                                     "/ipns/" + someName,
		someName + "/data":                           "/ipns/" + someName + "/data",
		"ipns://archive.example":                     "/ipns/archive.example",
		"Archive.example/data":                       "/ipns/archive.example/data",
		"https://archive.example/pins?a=1#top":       "https://archive.example/pins?a=1",
		"https://gw.example/ipns/a.example/pins.yml": "https://gw.example/ipns/a.example/pins.yml",
		"pins.txt":                                   "",
		"/etc/hosts":                                 "",
		"file:///etc/hosts":                          "",
		"https://ann:secret@archive.example/":        "",
		someCID[:40]:                                 "",
	}
}

func TestParseSource(t *testing.T) {
	for text, want := range sources() {
		if got, err := parseSource(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestBadRequestsChangeNothing(t *testing.T) {
	f := newFixture(t)
	if got := f.start(api.MirrorRequest{Source: f.leaves(1)[0].Cid().String()}); got.Max != 8e8 {
		t.Errorf("the default limit is %d, with a room of 1 GB", got.Max)
	}
	before := f.record().fence
	for _, q := range []api.MirrorRequest{{Max: "200"}, {Max: "much"}, {Part: "0/5"}, {Part: "6/5"},
		{Part: "2"}, {Every: "1s"}, {KeepFor: "-1h"}, {KeepFor: "6M"}, {Source: " "}, {Name: "n"},
		{Piece: "1MiB"}} {
		if _, err := f.m.Change(f.ctx, "m", q, true); httperr.Status(err) != http.StatusBadRequest ||
			f.record().fence != before {
			t.Errorf("%+v: %v", q, err)
		}
	}
}

func FuzzRequest(f *testing.F) {
	for text := range sources() {
		fuzztest.Add(f, text, "2/5")
	}
	f.Fuzz(func(t *testing.T, source, part string) {
		var s settings
		if s.apply(api.MirrorRequest{Source: source, Part: part}) != nil || source == "" {
			return
		}
		_, err := path.NewPath(s.Source)
		if err != nil && !isURL(s.Source) || !validName.MatchString(nameFor(s.Source)) || s.Start < 0 ||
			s.Start >= 1 {
			t.Errorf("got %+v, with the name %q (%v)", s, nameFor(s.Source), err)
		}
	})
}

// Whatever the links of a block say, its pieces have a place on the ring and a valid name.
func FuzzOpen(f *testing.F) {
	root, _, _ := testkit.Tree(f, "seed")
	fuzztest.Add(f, root.RawData(), uint8(100))
	f.Fuzz(func(t *testing.T, data []byte, start uint8) {
		node, err := merkledag.DecodeProtobuf(data)
		if err != nil {
			return
		}
		_, children := (&piece{position: -float64(start) / 256, width: 1}).open(node)
		for _, p := range children {
			if !(p.position > -1 && p.position < 1.001) || p.Size > maxSize ||
				p.Label != shorten(p.Label, maxLabel) {
				t.Errorf("got %+v", p)
			}
		}
	})
}
