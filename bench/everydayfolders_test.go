package bench

import (
	"net/http"
	"strings"

	"github.com/underlay/underlay/test/testkit"
)

// treeRows write and read small files in nested folders.
func treeRows() []everydayRow {
	size := quantity{treeFiles, "files"}
	return []everydayRow{
		{"add-tree", size, addTree(rpcCall("add")), nil},
		{"rest-add-tree", size, addTree(restCall(http.MethodPost, "/add")), []string{"add-tree"}},
		{"cli-add-tree", size, addTreeByCommand, nil},
		{"cli-publish", size, publishTree, []string{"cli-add-tree"}},
		{"add-tree-again", size, func(w *workload) job {
			tree := w.storedTree()
			add := rpcCall("add").withForm(formOf("tree", tree.files))
			return job{calls: []call{add.checkedBy(mentioning(tree.root))}}
		}, nil},
		{"get-tree", size, readTree(getTree), nil},
		{"refs", size, readTree(func(t storedContent) call {
			return rpcCall("refs?recursive=true&arg=%s", t.root)
		}), nil},
		{"dag-stat", size, readTree(func(t storedContent) call {
			return rpcCall("dag/stat?progress=false&arg=%s", t.root)
		}), nil},
		{"cli-get-tree", size, func(w *workload) job {
			tree, dir := w.storedTree(), w.newPath()
			get := commandCall("get -q", "get --progress=false", "-o", dir, tree.root)
			return job{calls: []call{get.checkedBy(savedIn(dir, tree.files))}}
		}, nil},
	}
}

func getTree(t storedContent) call {
	return rpcCall("get?arg=%s", t.root).checkedBy(archiveOf(t.files))
}

func readTree(read func(storedContent) call) func(*workload) job {
	return func(w *workload) job { return repeated(max(3/w.scale, 1), read(w.storedTree())) }
}

// addOfTree returns the job of a call that adds the files.
func addOfTree(add call, files map[string][]byte) job {
	return job{calls: []call{add.checkedBy(lastCID)}, after: func(root []string) []call {
		return []call{getTree(storedContent{root: root[0], files: files})}
	}}
}

func addTree(add call) func(*workload) job {
	return func(w *workload) job {
		files := w.tree(w.scale * treeFiles)
		return addOfTree(add.withForm(formOf("tree", files)), files)
	}
}

func addTreeByCommand(w *workload) job {
	files := w.tree(w.scale * treeFiles)
	dir := testkit.WriteTree(w.b, w.newPath(), files)
	return addOfTree(commandCall("add -q", "add -Qr", dir), files)
}

func publishTree(w *workload) job {
	files, name := w.tree(w.scale*treeFiles), w.newName()
	dir := testkit.WriteTree(w.b, w.newPath(), files)
	publish := commandCall("publish --yes --name", "", name, dir)
	return job{calls: []call{publish.checkedBy(anyResponse)},
		after: then(getTree(storedContent{root: "/ipns/" + name, files: files}))}
}

// folderRows read and change one large folder.
func folderRows() []everydayRow {
	size := quantity{folderFiles, "entries"}
	return append([]everydayRow{
		{"ls", size, listFolder(func(f storedContent) call { return rpcCall("ls?arg=%s", f.root) }), nil},
		{"cli-ls", size, listFolder(func(f storedContent) call {
			return commandCall("ls", "ls", f.root)
		}), nil},
		{"files-ls", size, listFolder(func(f storedContent) call {
			return rpcCall("files/ls?arg=%s", f.path)
		}), nil},
		{"files-ls-long", size, func(w *workload) job {
			// A peer caches its latest listing. Two spellings of the path keep that from helping.
			path := w.storedFolder().path
			return job{calls: times(listsInRound, func(i int) call {
				return rpcCall("files/ls?long=true&arg=%s%s", path, strings.Repeat("/", i%2))
			})}
		}, nil},
		{"resolve", size, readEntries(func(f storedContent, name string) call {
			return rpcCall("resolve?arg=/ipfs/%s/%s", f.root, name).checkedBy(mentioning(f.cids[name]))
		}), nil},
		{"cat-small", size, readEntries(func(f storedContent, name string) call {
			return rpcCall("cat?arg=%s", f.cids[name]).returning(f.files[name])
		}), nil},
		{"gateway-small", size, readEntries(func(f storedContent, name string) call {
			return gatewayCall(f.cids[name]).returning(f.files[name])
		}), nil},
		{"block-get", size, readEntries(func(f storedContent, name string) call {
			return rpcCall("block/get?arg=%s", f.cids[name])
		}), nil},
		{"files-stat", size, readEntries(func(f storedContent, name string) call {
			return rpcCall("files/stat?arg=%s/%s", f.path, name)
		}), nil},
		{"files-read", size, readEntries(func(f storedContent, name string) call {
			return rpcCall("files/read?arg=%s/%s", f.path, name).returning(f.files[name])
		}), nil},
	}, folderChanges(size)...)
}

func folderChanges(size quantity) []everydayRow {
	return []everydayRow{
		{"files-write", size, changeFolder(func(w *workload, _, fresh string) call {
			return rpcCall("files/write?create=true&arg=%s", fresh).withForm(fileForm(w.smallFile()))
		}), nil},
		{"files-cp", size, changeFolder(func(w *workload, _, fresh string) call {
			f := w.storedFolder()
			return rpcCall("files/cp?arg=/ipfs/%s&arg=%s", f.cids[w.oneOf(f.names)], fresh)
		}), nil},
		{"files-rm", size, changeFolder(func(_ *workload, existing, _ string) call {
			return rpcCall("files/rm?arg=%s", existing)
		}), nil},
		{"files-mv", size, changeFolder(func(_ *workload, existing, fresh string) call {
			return rpcCall("files/mv?arg=%s&arg=%s", existing, fresh)
		}), nil},
		{"files-mkdir", size, changeFolder(func(_ *workload, _, fresh string) call {
			return rpcCall("files/mkdir?arg=%s", fresh)
		}), nil},
	}
}

func listFolder(list func(storedContent) call) func(*workload) job {
	return func(w *workload) job {
		folder := w.storedFolder()
		c := list(folder)
		if c.through == commandLine { // the programs print different columns
			return repeated(commandsInRound, c.checkedBy(mentioning(folder.names...)))
		}
		return repeated(listsInRound, c)
	}
}

func readEntries(read func(folder storedContent, name string) call) func(*workload) job {
	return func(w *workload) job {
		folder := w.storedFolder()
		return job{calls: times(readsInRound, func(int) call {
			return read(folder, w.oneOf(folder.names))
		})}
	}
}

// changeFolder gives each round its own copy of the folder, whose CID must be the same on all sides
// afterwards. change gets the path of an entry, and an unused path.
func changeFolder(change func(w *workload, existing, fresh string) call) func(*workload) job {
	return func(w *workload) job {
		folder, dir := w.storedFolder(), "/"+w.newName()
		w.setUp(rpcCall("files/cp?arg=/ipfs/%s&arg=%s", folder.root, dir))
		order := w.random.Perm(len(folder.names))
		return job{
			calls: times(writesInRound, func(i int) call {
				return change(w, dir+"/"+folder.names[order[i]], dir+"/"+w.newName())
			}),
			after: then(rpcCall("files/stat?arg=%s", dir), rpcCall("files/rm?recursive=true&arg=%s", dir)),
		}
	}
}
