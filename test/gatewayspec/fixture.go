package gatewayspec

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// Hosts that the gateway under test must serve. Every other host is a path gateway too.
const (
	PathHost      = "paths.example.org"     // a path gateway
	SubdomainHost = "dweb.example.org"      // a subdomain gateway
	TrustlessHost = "trustless.example.org" // a trustless gateway
)

// Names with a DNSLink.
const (
	siteName     = "site.example.net"
	subPathName  = "sub-path.example.net"
	ipnsName     = "over-ipns.example.net"
	redirectName = "redirects.example.net"
)

// Fixture is the content of the rules.
type Fixture struct {
	Blocks  []blocks.Block
	Records map[string][]byte // IPNS records in protobuf, by name

	site, redirects, broken, spa               ipld.Node
	docs, large, sharded, gap                  ipld.Node
	cbor, json, plainCBOR, plainJSON           cid.Cid
	largeBytes, gapBytes, cborBytes, jsonBytes []byte
	redirectBytes                              string
	name, nameV2, nameSub                      ipns.Name
	missing                                    cid.Cid   // of a block that does not exist
	inline                                     cid.Cid   // contains its content
	gapBlocks                                  []cid.Cid // the blocks of gap; the second is missing
}

const (
	indexPage = "<!DOCTYPE html><html><body>front page</body></html>"
	note      = "a note\n"
	oddName   = "50%25+ü=?.txt" // a valid file name that URLs must escape
	oddPath   = "50%2525%2B%C3%BC%3D%3F.txt"
	plainJSON = `{"plain":"json"}`
)

// New returns the content of the rules. Only the times in the records differ between calls.
func New() (*Fixture, error) {
	m := newDAGBuilder()
	f := &Fixture{Records: make(map[string][]byte)}
	for _, step := range []func(dagBuilder) error{f.makeSite, f.makeRedirects, f.makeData, f.makeGap} {
		if err := step(m); err != nil {
			return nil, fmt.Errorf("build the content of the rules: %w", err)
		}
	}
	for _, b := range m.store.put {
		if !slices.Contains(f.gapBlocks[1:2], b.Cid()) {
			f.Blocks = append(f.Blocks, b)
		}
	}
	if err := f.makeRecords(); err != nil {
		return nil, fmt.Errorf("sign the records of the rules: %w", err)
	}
	return f, nil
}

// CAR returns all blocks in one file for `dag import`. The DAG of its root is complete.
func (f *Fixture) CAR() []byte { return testkit.CAR([]cid.Cid{f.site.Cid()}, f.Blocks) }

// DNSLinks returns the names with a DNSLink, as a value for the environment variable IPFS_NS_MAP.
// With it boxo resolves them without a DNS server.
func (f *Fixture) DNSLinks() string {
	return strings.Join([]string{
		siteName + ":/ipfs/" + f.site.Cid().String(),
		subPathName + ":/ipfs/" + f.site.Cid().String() + "/docs",
		ipnsName + ":/ipns/" + f.name.String(),
		redirectName + ":/ipfs/" + f.redirects.Cid().String(),
	}, ",")
}

// Rules returns all rules.
func (f *Fixture) Rules() []Group {
	return []Group{
		{"path gateway", f.pathRules()},
		{"conditional requests", f.conditionRules()},
		{"ranges", f.rangeRules()},
		{"listings", f.listingRules()},
		{"codecs", f.codecRules()},
		{"TAR", f.tarRules()},
		{"names", f.nameRules()},
		{"subdomain gateway", f.subdomainRules()},
		{"DNSLink gateway", f.dnslinkRules()},
		{"redirects file", f.redirectRules()},
		{"trustless block", f.blockRules()},
		{"trustless CAR", f.carRules()},
		{"trustless record", f.recordRules()},
		{"trustless only", f.trustlessRules()},
	}
}

func (f *Fixture) makeSite(b dagBuilder) (err error) {
	f.largeBytes = testkit.Noise(0, 2500)
	if f.large, err = b.file(f.largeBytes, 1000); err != nil {
		return err
	}
	link, err := b.symlink("a note.txt")
	if err != nil {
		return err
	}
	png := append([]byte("\x89PNG\r\n\x1a\n"), bytes.Repeat([]byte{1, 2}, 50)...)
	if f.docs, err = b.dir(map[string]any{
		"a note.txt": note, "twin.txt": note, "pixel.png": png, "link": link, oddName: "odd",
		"page": "<!DOCTYPE html><html><body>no extension</body></html>",
	}); err != nil {
		return err
	}
	if f.sharded, err = b.sharded(100); err != nil {
		return err
	}
	f.site, err = b.dir(map[string]any{
		"index.html": indexPage, "docs": f.docs, "large.bin": f.large, "sharded": f.sharded,
		"ipfs": "a file that is called ipfs",
	})
	return err
}

func (f *Fixture) makeRedirects(b dagBuilder) (err error) {
	f.redirectBytes = `# rules are tried in order
/old            /new.html
/found          /new.html                302
/posts/:y/:t    /articles/:y-:t.html     301
/splat/*        /to/:splat               302
/query/*        /search?q=:splat         302
/missing/*      /404.html                404
/gone/*         /410.html                410
/refused/*      /451.html                451
/page           /new.html                200
/away           https://other.example/x  302
/new.html       /never.html              302
`
	if f.redirects, err = b.dir(map[string]any{
		"_redirects": f.redirectBytes, "new.html": "new", "404.html": "own 404", "410.html": "own 410",
		"451.html": "own 451",
	}); err != nil {
		return err
	}
	if f.broken, err = b.dir(map[string]any{"_redirects": "/only-one-part\n",
		"file.txt": "text"}); err != nil {
		return err
	}
	f.spa, err = b.dir(map[string]any{"_redirects": "/* /index.html 200\n", "index.html": indexPage,
		"app.js": "app"})
	return err
}

func (f *Fixture) makeData(b dagBuilder) (err error) {
	// {"doc": link to the site, "text": "value"}, in each codec
	f.cborBytes = bytes.Join([][]byte{[]byte("\xa2\x63doc"), testkit.CBORLink(f.site.Cid()),
		[]byte("\x64text\x65value")}, nil)
	f.jsonBytes = []byte(`{"doc":{"/":"` + f.site.Cid().String() + `"},"text":"value"}`)
	for _, block := range []struct {
		into  *cid.Cid
		codec uint64
		bytes []byte
	}{
		{&f.cbor, codecDagCBOR, f.cborBytes}, {&f.json, codecDagJSON, f.jsonBytes},
		{&f.plainCBOR, codecCBOR, []byte("\xa1\x65plain\x64cbor")},
		{&f.plainJSON, codecJSON, []byte(plainJSON)},
	} {
		if *block.into, err = b.data(block.codec, block.bytes); err != nil {
			return err
		}
	}
	if f.inline, err = (cid.V1Builder{Codec: cid.Raw, MhType: multihash.IDENTITY}).Sum(
		[]byte("small")); err != nil {
		return err
	}
	f.missing, err = cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(
		[]byte("nobody has this"))
	return err
}

// makeGap makes a file of three blocks. New leaves out the second.
func (f *Fixture) makeGap(b dagBuilder) (err error) {
	f.gapBytes = testkit.Noise(0, 15_000) // detecting the type reads the first 4096
	if f.gap, err = b.file(f.gapBytes, 5000); err != nil {
		return err
	}
	for _, l := range f.gap.Links() {
		f.gapBlocks = append(f.gapBlocks, l.Cid)
	}
	return nil
}

func (f *Fixture) makeRecords() error {
	for i, n := range []struct {
		into  *ipns.Name
		value string
		old   bool // also has the signature of version 1
	}{
		{&f.name, "/ipfs/" + f.site.Cid().String(), true},
		{&f.nameV2, "/ipfs/" + f.site.Cid().String(), false},
		{&f.nameSub, "/ipfs/" + f.site.Cid().String() + "/docs", true},
	} {
		seed := bytes.Repeat([]byte{byte(i + 1)}, ed25519.SeedSize)
		key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(seed))
		if err != nil {
			return err
		}
		id, err := peer.IDFromPrivateKey(key)
		if err != nil {
			return err
		}
		value, err := path.NewPath(n.value)
		if err != nil {
			return err
		}
		record, err := ipns.NewRecord(key, value, 1, time.Now().Add(24*time.Hour), 10*time.Minute,
			ipns.WithV1Compatibility(n.old))
		if err != nil {
			return err
		}
		raw, err := ipns.MarshalRecord(record)
		if err != nil {
			return err
		}
		*n.into = ipns.NameFromPeer(id)
		f.Records[n.into.String()] = raw
	}
	return nil
}

// Site returns the CID of a directory with index.html, docs/page and docs/a note.txt.
func (f *Fixture) Site() string { return f.site.Cid().String() }

// Website returns a name whose DNSLink points to Site.
func (f *Fixture) Website() string { return siteName }

// OtherWebsite returns a name whose DNSLink points to the folder docs of Site.
func (f *Fixture) OtherWebsite() string { return subPathName }

// Name returns an IPNS name that points to Site, and its record.
func (f *Fixture) Name() (name string, record []byte) {
	return f.name.String(), f.Records[f.name.String()]
}
