package policy

import (
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// manyCIDs returns a list of n CIDs. Every second one has version 0.
func manyCIDs(t testing.TB, n int) []byte {
	t.Helper()
	random := rand.NewChaCha8([32]byte{1})
	var text strings.Builder
	for i := range n {
		sum := make([]byte, 32)
		_, _ = random.Read(sum) // never fails
		hash, err := multihash.Encode(sum, multihash.SHA2_256)
		if err != nil {
			t.Fatal(err)
		}
		c := cid.NewCidV0(hash)
		if i%2 == 0 {
			c = cid.NewCidV1(cid.Raw, hash)
		}
		text.WriteString("/ipfs/" + c.String() + "\n")
	}
	return []byte(text.String())
}

// Reading a list of CIDs takes at most twice its size, garbage included. Less stays.
func TestListOfCIDsIsSmall(t *testing.T) {
	const n = 100_000
	file := filepath.Join(t.TempDir(), "many.deny")
	data := manyCIDs(t, n)
	write(t, file, string(data))
	size := uint64(len(data))
	last := string(data[len(data)-47 : len(data)-1])
	data = nil
	memory := func() (m runtime.MemStats) {
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m
	}
	before := memory()
	d := newDirectory(filepath.Dir(file), Options{CopyDir: t.TempDir(),
		Logger: slog.New(slog.DiscardHandler)})
	f := d.newFile(filepath.Base(file))
	if err := os.WriteFile(string(f.saved), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := f.read(nil)
	if err != nil || l.size != n || l.faults > 0 {
		t.Fatalf("read: %v, %+v", err, l)
	}
	after := memory()
	if took := after.TotalAlloc - before.TotalAlloc; took > 2*size {
		t.Errorf("reading %d bytes takes %d", size, took)
	}
	if stays := after.HeapAlloc - before.HeapAlloc; stays > size*3/2 {
		t.Errorf("%d bytes stay of a list of %d", stays, size)
	}
	if v, ok := l.path(mustCanonicalPath(t, "/ipfs/"+last)); !ok || !v.Denied {
		t.Error("the last rule is not in force")
	}
	runtime.KeepAlive(l)
}

func mustCanonicalPath(t *testing.T, text string) *canonicalPath {
	t.Helper()
	s, ok := newCanonicalPath(newPath(t, text))
	if !ok {
		t.Fatalf("%s is no subject", text)
	}
	return s
}

// If a list has a few CIDs among very many hashes, the text of the hashes is not kept.
func TestNamedKeepsLittleOfOtherText(t *testing.T) {
	c := rawCID("a")
	l, err := readList("list", append(manyHashes(1000), "/ipfs/"+c.String()+"\n"...))
	if err != nil || len(l.indexed.text) > 100 {
		t.Errorf("%v, %d bytes", err, len(l.indexed.text))
	}
	if !(&rules{lists: []*list{l}}).block(c).Denied {
		t.Error("the rule is not in force")
	}
}

// plainCID gives the same result as the CID library, and refuses every text with a wrong character.
func TestPlainCID(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for line := range strings.Lines(string(manyCIDs(t, 2000))) {
		line = strings.TrimSpace(line)
		if random.IntN(2) == 0 {
			broken := []byte(line)
			broken[6+random.IntN(len(line)-6)] = byte(' ' + random.IntN(95))
			line = string(broken)
		}
		sum, ok := plainCID([]byte(line))
		c, err := cid.Decode(line[len("/ipfs/"):])
		if ok && (err != nil || string(c.Hash()) != string(sum[:])) {
			t.Errorf("%s is read as %x; want %v, %v", line, sum, c, err)
		}
		usual := err == nil && c.Prefix().MhType == multihash.SHA2_256 && "/ipfs/"+c.String() == line
		if usual && !ok {
			t.Errorf("%s is not read", line)
		}
	}
}

// Names are denied in all forms that a gateway resolves. Rules that cannot deny anything are
// faults.
func TestNamesInRules(t *testing.T) {
	const peer = "12D3KooWGzxzKZYveHXtpG6AsrUJBcWxHBFS2HsEoGTxrMLvKXtf"
	for rule, denied := range map[string]string{
		"/ipns/Docs.Example.ORG":          "/ipns/docs.example.org",
		"/ipns/docs-example-org":          "/ipns/docs.example.org/a",
		"/ipns/docs.my--site.org":         "/ipns/docs.my--site.org",
		"/ipns/docs.example.org":          "/ipns/docs-example-org",
		"/ipns/" + peer:                   "/ipns/" + peer,
		"/ipns/docs.example.org/*":        "/ipns/docs.example.org/a/b",
		"/ipns/docs.example.org/a%20b.md": "/ipns/docs.example.org/a b.md",
	} {
		l, err := readList("list", []byte(rule+"\n"))
		if err != nil || l.faults > 0 {
			t.Errorf("%s: %v, %+v", rule, err, l)
			continue
		}
		if v := (&rules{lists: []*list{l}}).path(newPath(t, denied)); !v.Denied {
			t.Errorf("%s does not deny %s", rule, denied)
		}
	}
	for _, rule := range []string{"/ipns/*.example.org", "/ipns/localhost", "/ipfs/",
		"/ipfs/QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"} {
		l, err := readList("list", []byte(rule+"\n"))
		if err == nil && l.faults != 1 {
			t.Errorf("%s is no fault", rule)
		}
	}
}
