package bench

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"mime/multipart"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// The usual sizes.
const (
	largeMiB    = 16
	treeFiles   = 100
	folderFiles = 200
	storedPins  = 100
	storedKeys  = 10
)

// The numbers of small calls in a round, at any size.
const (
	writesInRound   = 24
	readsInRound    = 90
	listsInRound    = 6
	commandsInRound = 3
)

// quantity is the usual size of a row.
type quantity struct {
	n    int
	unit string
}

// inputs makes the inputs of one row or fixture.
type inputs struct{ random *rand.Rand }

// inputsOf returns inputs that do not depend on the selection of other rows.
func (w *workload) inputsOf(name string) inputs {
	return inputs{rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, w.seed, w.scale, name))))}
}

func (in inputs) noise(n int) []byte { return testkit.Noise(in.random.Uint64(), n) }

func (in inputs) smallFile() []byte { return in.noise(smallFileSize) }

func (in inputs) newName() string { return fmt.Sprintf("%012x", in.random.Uint64()>>16) }

func (in inputs) oneOf(all []string) string { return all[in.random.IntN(len(all))] }

// tree returns small files by their paths, in folders of ten.
func (in inputs) tree(files int) map[string][]byte {
	tree := make(map[string][]byte)
	for i := range files {
		tree[fmt.Sprintf("%d/%d/%s", i/100, i/10%10, in.newName())] = in.smallFile()
	}
	return tree
}

// importOfBlocks returns the call that stores n new blocks without a pin, and their CIDs.
func (in inputs) importOfBlocks(n int) (call, []string) {
	all := times(n, func(int) blocks.Block {
		return testkit.RawBlock(multihash.SHA2_256, in.noise(blockSize))
	})
	car := testkit.CAR([]cid.Cid{all[0].Cid()}, all)
	return rpcCall("dag/import?pin-roots=false").withForm(fileForm(car)),
		times(n, func(i int) string { return all[i].Cid().String() })
}

// times returns the results of n calls of f.
func times[T any](n int, f func(i int) T) []T {
	all := make([]T, n)
	for i := range all {
		all[i] = f(i)
	}
	return all
}

// formBoundary is as long as those of Go's clients.
const formBoundary = "5f1c0b7d9e3a48c6b2d4f60817a9cbed0123456789abcdef5f1c0b7d9e3a"

func fileForm(content []byte) []byte { return formOf("file", map[string][]byte{"": content}) }

// formOf returns a multipart form with a folder, or with the file that has the empty path.
func formOf(name string, files map[string][]byte) []byte {
	var body bytes.Buffer // writes to it cannot fail
	form := multipart.NewWriter(&body)
	must(0, form.SetBoundary(formBoundary))
	for _, path := range slices.Sorted(maps.Keys(files)) {
		body.Grow(len(files[path]) + 1024) // or the end of the form would double a large buffer
		part := must(form.CreateFormFile("file", url.QueryEscape(filepath.Join(name, path))))
		must(part.Write(files[path]))
	}
	must(0, form.Close())
	return body.Bytes()
}

// newPath returns a path for a command's input or output.
func (w *workload) newPath() string { return filepath.Join(w.dir, w.newName()) }

// fixture returns something that several rows need. The first row creates it.
func fixture[T any](w *workload, name string, create func(inputs) T) T {
	if w.fixtures[name] == nil {
		w.fixtures[name] = create(w.inputsOf("fixture " + name))
	}
	return w.fixtures[name].(T)
}

// storedContent is a file or folder that every host has pinned. It is also in the file system.
type storedContent struct {
	root, path string
	files      map[string][]byte // by their paths; a single file has the empty one
	names      []string          // the keys of files, sorted
	cids       map[string]string // of the files of a folder
}

func (w *workload) store(name string, files map[string][]byte) storedContent {
	s := storedContent{path: "/" + name, files: files, names: slices.Sorted(maps.Keys(files)),
		cids: make(map[string]string)}
	for line := range strings.Lines(w.setUp(rpcCall("add").withForm(formOf(name, files)))[0]) {
		var added struct{ Name, Hash string }
		testkit.Must(w.b, json.Unmarshal([]byte(line), &added))
		s.root, s.cids[strings.TrimPrefix(added.Name, name+"/")] = added.Hash, added.Hash
	}
	w.setUp(rpcCall("files/cp?arg=/ipfs/%s&arg=%s", s.root, s.path))
	w.awaitPinned([]string{s.root})
	return s
}

func (w *workload) awaitPinned(cids []string) {
	for _, c := range w.ours() {
		awaitSettled(w.b, c.side, "pinned", cids)
	}
}

func (w *workload) storedFile() storedContent {
	return fixture(w, "file", func(in inputs) storedContent {
		return w.store("file", map[string][]byte{"": in.noise(w.scale * largeMiB << 20)})
	})
}

func (w *workload) storedTree() storedContent {
	return fixture(w, "tree", func(in inputs) storedContent {
		return w.store("tree", in.tree(w.scale*treeFiles))
	})
}

// storedFolder has no subfolders, and is too small to be sharded.
func (w *workload) storedFolder() storedContent {
	return fixture(w, "folder", func(in inputs) storedContent {
		files := make(map[string][]byte)
		for range w.scale * folderFiles {
			files[in.newName()] = in.smallFile()
		}
		return w.store("folder", files)
	})
}

// pins returns the CIDs of small blocks that each have a pin.
func (w *workload) pins() []string {
	return fixture(w, "pins", func(in inputs) []string {
		store, cids := in.importOfBlocks(w.scale * storedPins)
		w.setUp(store, store, store) // on each of three peers
		for some := range slices.Chunk(cids, statusBatch) {
			w.setUp(rpcCall("pin/add?arg=%s", strings.Join(some, "&arg=")))
		}
		w.awaitPinned(cids)
		return cids
	})
}

// ipnsNames returns published names, which kubo has cached. All sides import the same keys.
func (w *workload) ipnsNames() []string {
	return fixture(w, "names", func(in inputs) []string {
		return times(w.scale*storedKeys, func(int) string {
			key, _, err := crypto.GenerateEd25519Key(bytes.NewReader(in.noise(32)))
			testkit.Must(w.b, err)
			var imported struct{ Id string } // kubo's spelling
			form := fileForm(must(crypto.MarshalPrivateKey(key)))
			response := w.setUp(rpcCall("key/import?arg=%s", in.newName()).withForm(form))[0]
			testkit.Must(w.b, json.Unmarshal([]byte(response), &imported))
			value := in.oneOf(w.pins())
			w.setUp(publishCall(imported.Id, value),
				rpcCall("name/resolve?arg=%s", imported.Id).checkedBy(mentioning(value)))
			return imported.Id
		})
	})
}

func publishCall(key, cid string) call {
	return rpcCall("name/publish?key=%s&arg=/ipfs/%s", key, cid).checkedBy(mentioning(key, cid))
}
