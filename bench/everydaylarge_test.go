package bench

import (
	"fmt"
	"net/http"
	"os"
	"slices"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// largeRows write and read one large file. They come first, because each write ends with a
// collection, which is quick in an empty store.
func largeRows() []everydayRow {
	size := quantity{largeMiB, "MiB"}
	add, read := []string{"add-large"}, []string{"cat-large", "gateway-large"}
	return []everydayRow{
		{"add-large", size, addLarge(rpcCall("add")), nil},
		{"rest-add-large", size, addLarge(restCall(http.MethodPost, "/add")), add},
		{"psa-upload-large", size, addLarge(restCall(http.MethodPost, "/psa/uploads")), add},
		{"s3-put-large", size, putLarge(api.OnIPFS), add},
		{"s3-put-private", size, putLarge(api.Private), add},
		{"cli-add-large", size, addLargeByCommand, nil},
		{"files-write-large", size, writeLarge, nil},
		{"dag-import", size, importLarge, nil},
		{"cat-large", size, readLarge(func(f storedContent) call {
			return rpcCall("cat?arg=%s", f.root).returning(f.files[""])
		}), nil},
		{"get-large", size, readLarge(func(f storedContent) call {
			return rpcCall("get?arg=%s", f.root).checkedBy(archiveOf(f.files))
		}), nil},
		{"dag-export", size, readLarge(func(f storedContent) call {
			return rpcCall("dag/export?arg=%s", f.root)
		}), nil},
		{"files-read-large", size, readLarge(func(f storedContent) call {
			return rpcCall("files/read?arg=%s", f.path).returning(f.files[""])
		}), nil},
		{"gateway-large", size, readLarge(func(f storedContent) call {
			return gatewayCall(f.root).returning(f.files[""])
		}), nil},
		{"gateway-car", size, readLarge(func(f storedContent) call {
			return gatewayCall(f.root + "?format=car")
		}), nil},
		{"gateway-range", size, readRanges, nil},
		{"cli-cat-large", size, readLarge(func(f storedContent) call {
			return commandCall("cat", "cat", f.root).returning(f.files[""])
		}), nil},
		{"s3-get-large", size, getLarge(api.OnIPFS), read},
		{"s3-get-private", size, getLarge(api.Private), read},
	}
}

func (w *workload) largeFile() []byte { return w.noise(w.scale * largeMiB << 20) }

func collectGarbage() call { return rpcCall("repo/gc").checkedBy(anyResponse) }

// readAndUnpin returns the calls that check an added file, and free its space.
func readAndUnpin(content []byte) func([]string) []call {
	return func(root []string) []call {
		return []call{gatewayCall(root[0]).returning(content),
			rpcCall("pin/rm?arg=%s", root[0]), collectGarbage()}
	}
}

func addLarge(add call) func(*workload) job {
	return func(w *workload) job {
		content := w.largeFile()
		return job{calls: []call{add.withForm(fileForm(content)).checkedBy(lastCID)},
			after: readAndUnpin(content)}
	}
}

func addLargeByCommand(w *workload) job {
	content, path := w.largeFile(), w.newPath()
	testkit.WriteFile(w.b, path, content)
	return job{calls: []call{commandCall("add -q", "add -q", path).checkedBy(lastCID)},
		after: func(root []string) []call {
			testkit.Must(w.b, os.Remove(path))
			return readAndUnpin(content)(root)
		}}
}

func putLarge(bucket string) func(*workload) job {
	return func(w *workload) job {
		content, path := w.largeFile(), bucket+"/"+w.newName()
		return job{calls: []call{s3Call(http.MethodPut, path, content)},
			after: then(s3Call(http.MethodGet, path, nil).returning(content),
				s3Call(http.MethodDelete, path, nil), collectGarbage())}
	}
}

// then returns a job's later calls, if they do not depend on its results.
func then(calls ...call) func([]string) []call { return func([]string) []call { return calls } }

// writeLarge compares no CIDs, because kubo's depends on the pieces in which the body arrives.
func writeLarge(w *workload) job {
	content, path := w.largeFile(), "/"+w.newName()
	return job{
		calls: []call{rpcCall("files/write?create=true&arg=%s", path).withForm(fileForm(content))},
		after: then(rpcCall("files/read?arg=%s", path).returning(content),
			rpcCall("files/rm?arg=%s", path), collectGarbage())}
}

// importLarge imports a file with raw leaves of the default size.
func importLarge(w *workload) job {
	data, file := w.largeFile(), unixfs.NewFSNode(unixfs.TFile)
	var leaves []blocks.Block
	var links []*ipld.Link
	for chunk := range slices.Chunk(data, 256<<10) {
		leaf := merkledag.NewRawNode(chunk)
		file.AddBlockSize(uint64(len(chunk)))
		leaves, links = append(leaves, leaf), append(links, must(ipld.MakeLink(leaf)))
	}
	root := (&content{raw: true}).node(must(file.GetBytes()), links)
	car := testkit.CAR([]cid.Cid{root.Cid()}, append([]blocks.Block{root}, leaves...))
	return job{calls: []call{rpcCall("dag/import").withForm(fileForm(car)).checkedBy(lastCID)},
		after: readAndUnpin(data)}
}

func repeated(n int, c call) job { return job{calls: slices.Repeat([]call{c}, n)} }

func readLarge(read func(storedContent) call) func(*workload) job {
	return func(w *workload) job {
		file := w.storedFile()
		c := read(file)
		c.size = len(file.files[""])
		return repeated(1, c)
	}
}

func readRanges(w *workload) job {
	const length = 64 << 10
	file := w.storedFile()
	return job{calls: times(readsInRound/2, func(int) call {
		from := w.random.IntN(len(file.files[""]) - length)
		c := gatewayCall(file.root).returning(file.files[""][from : from+length])
		c.header = http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", from, from+length-1)}}
		return c
	})}
}

func getLarge(bucket string) func(*workload) job {
	return func(w *workload) job {
		path := bucket + "/large"
		content := fixture(w, path, func(inputs) []byte {
			content := w.storedFile().files[""]
			w.untimed(w.ours(), []call{s3Call(http.MethodPut, path, content)})
			return content
		})
		return repeated(1, s3Call(http.MethodGet, path, nil).returning(content))
	}
}
