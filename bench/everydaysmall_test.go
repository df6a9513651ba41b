package bench

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// storeRows look at all pins or all blocks. They come before the rows that leave new ones.
func storeRows() []everydayRow {
	size := quantity{storedPins, "pins"}
	return []everydayRow{
		{"pin-ls", size, listPins(rpcCall("pin/ls?type=recursive")), nil},
		{"rest-pin-ls", size, listPins(restCall(http.MethodGet, "/allocations")), []string{"pin-ls"}},
		{"repo-stat", size, func(w *workload) job {
			stat := rpcCall("repo/stat").checkedBy(countingAtLeast("NumObjects", len(w.pins())))
			return repeated(listsInRound, stat)
		}, nil},
		{"repo-gc", size, func(w *workload) job {
			store, garbage := w.importOfBlocks(len(w.pins()) / 4)
			w.setUp(store)
			return job{calls: []call{rpcCall("repo/gc").checkedBy(mentioning(garbage...))},
				after: then(rpcCall("block/stat?offline=true&arg=%s", w.oneOf(w.pins())))}
		}, nil},
	}
}

func listPins(list call) func(*workload) job {
	return func(w *workload) job {
		return repeated(listsInRound, list.checkedBy(mentioning(w.pins()...)))
	}
}

// smallRows make small requests beside the existing pins.
func smallRows() []everydayRow {
	size := quantity{storedPins, "pins"}
	add, pin := []string{"add-small"}, []string{"pin-add"}
	return slices.Concat([]everydayRow{
		{"add-small", size, addSmall(rpcCall("add"), 1), nil},
		{"rest-add-small", size, addSmall(restCall(http.MethodPost, "/add"), 1), add},
		{"psa-upload-small", size, addSmall(restCall(http.MethodPost, "/psa/uploads"), 1), add},
		{"s3-put-small", size, putSmall, add},
		{"s3-get-small", size, getSmall, []string{"cat-small", "gateway-small"}},
		{"cli-add-small", size, addSmallByCommand, nil},
		{"add-parallel", size, addSmall(rpcCall("add"), 16), nil},
		{"dag-put", size, putNodes, nil},
		{"block-put", size, addSmall(rpcCall("block/put"), 1), nil},
		{"dag-get", size, getNodes, nil},
		{"pin-ls-cid", size, readPins(func(cid string) call {
			return rpcCall("pin/ls?arg=%s", cid)
		}), nil},
		{"rest-pin-ls-cid", size, readPins(func(cid string) call {
			return restCall(http.MethodGet, "/allocations/"+cid).checkedBy(mentioning(cid))
		}), []string{"pin-ls-cid"}},
		{"pin-add", size, pinNew(writesInRound, pinCall), nil},
		{"rest-pin-add", size, pinNew(writesInRound, func(cid string) call {
			return restCall(http.MethodPost, "/pins/"+cid)
		}), pin},
		{"psa-pin-add", size, pinNew(writesInRound, func(cid string) call {
			return restCall(http.MethodPost, "/psa/pins").withJSON(`{"cid": %q}`, cid)
		}), pin},
		{"cli-pin-add", size, pinNew(commandsInRound, func(cid string) call {
			return commandCall("pin add -q", "pin add", cid)
		}), nil},
		{"pin-rm", size, unpin(func(cid string) call { return rpcCall("pin/rm?arg=%s", cid) }), nil},
		{"rest-pin-rm", size, unpin(func(cid string) call {
			return restCall(http.MethodDelete, "/pins/"+cid)
		}), []string{"pin-rm"}},
	}, nameRows())
}

// addOfFiles returns the job of calls that each store one of the files.
func addOfFiles(files [][]byte, add func(content []byte) call) job {
	return job{
		calls: times(len(files), func(i int) call { return add(files[i]).checkedBy(lastCID) }),
		after: func(cids []string) []call {
			return times(len(files), func(i int) call { return gatewayCall(cids[i]).returning(files[i]) })
		},
	}
}

func (w *workload) smallFiles(n int) [][]byte {
	w.pins()
	return times(n, func(int) []byte { return w.smallFile() })
}

func addSmall(add call, clients int) func(*workload) job {
	return func(w *workload) job {
		j := addOfFiles(w.smallFiles(max(writesInRound, 4*clients)), func(content []byte) call {
			return add.withForm(fileForm(content))
		})
		j.clients = clients
		return j
	}
}

func addSmallByCommand(w *workload) job {
	return addOfFiles(w.smallFiles(commandsInRound), func(content []byte) call {
		path := w.newPath()
		testkit.WriteFile(w.b, path, content)
		return commandCall("add -q", "add -q", path)
	})
}

// newObjects returns the calls that write new objects, and those that read them.
func newObjects(in inputs) (puts, gets []call) {
	for range writesInRound {
		path, content := api.OnIPFS+"/"+in.newName(), in.smallFile()
		puts = append(puts, s3Call(http.MethodPut, path, content))
		gets = append(gets, s3Call(http.MethodGet, path, nil).returning(content))
	}
	return puts, gets
}

func putSmall(w *workload) job {
	w.pins()
	puts, gets := newObjects(w.inputs)
	return job{calls: puts, after: then(gets...)}
}

func getSmall(w *workload) job {
	w.pins()
	gets := fixture(w, "objects", func(in inputs) []call {
		puts, gets := newObjects(in)
		w.untimed(w.ours(), puts)
		return gets
	})
	return job{calls: times(readsInRound, func(int) call { return gets[w.random.IntN(len(gets))] })}
}

func putNodes(w *workload) job {
	w.pins()
	return job{
		calls: times(writesInRound, func(int) call {
			node := fmt.Appendf(nil, `{"name": %q, "text": "%x"}`, w.newName(), w.noise(blockSize))
			return rpcCall("dag/put?pin=true").withForm(fileForm(node)).checkedBy(lastCID)
		}),
		after: func(cids []string) []call { return []call{expectPins(cids)} },
	}
}

func getNodes(w *workload) job {
	nodes := fixture(w, "nodes", func(inputs) []string {
		cids := w.setUp(putNodes(w).calls...)
		w.awaitPinned(cids)
		return cids
	})
	return job{calls: times(readsInRound, func(int) call {
		return rpcCall("dag/get?arg=%s", w.oneOf(nodes))
	})}
}

func readPins(read func(cid string) call) func(*workload) job {
	return func(w *workload) job {
		return job{calls: times(readsInRound, func(int) call { return read(w.oneOf(w.pins())) })}
	}
}

func pinCall(cid string) call { return rpcCall("pin/add?arg=%s", cid) }

func expectPins(cids []string) call {
	return rpcCall("pin/ls?type=recursive&arg=%s", strings.Join(cids, "&arg=")).
		checkedBy(mentioning(cids...))
}

// addFiles adds n small files, and returns their CIDs. The nth call of a job goes to the peer that
// has received the nth file.
func (w *workload) addFiles(n int, pin bool) []string {
	return w.setUp(addOfFiles(w.smallFiles(n), func(content []byte) call {
		return rpcCall("add?pin=%t", pin).withForm(fileForm(content))
	}).calls...)
}

// callForEach returns a call for each CID, whose response must name it.
func callForEach(cids []string, do func(cid string) call) []call {
	return times(len(cids), func(i int) call { return do(cids[i]).checkedBy(mentioning(cids[i])) })
}

func pinNew(n int, pin func(cid string) call) func(*workload) job {
	return func(w *workload) job {
		cids := w.addFiles(n, false)
		return job{calls: callForEach(cids, pin), after: then(expectPins(cids))}
	}
}

func unpin(remove func(cid string) call) func(*workload) job {
	return func(w *workload) job {
		cids := w.addFiles(writesInRound, true)
		return job{calls: callForEach(cids, remove),
			after: then(rpcCall("pin/ls?type=recursive").checkedBy(omitting(cids...)))}
	}
}

// nameRows use keys and names beside the existing ones. name-resolve comes first, because kubo's
// cache keeps the earlier value of a name after a publication.
func nameRows() []everydayRow {
	size := quantity{storedKeys, "names"}
	return []everydayRow{
		{"name-resolve", size, func(w *workload) job {
			return job{calls: times(readsInRound, func(int) call {
				return rpcCall("name/resolve?arg=%s", w.oneOf(w.ipnsNames())).checkedBy(lastCID)
			})}
		}, nil},
		{"name-publish", size, func(w *workload) job {
			return publishNames(w, w.ipnsNames(), publishCall)
		}, nil},
		{"rest-publish", size, func(w *workload) job {
			w.ipnsNames()
			labels := times(storedKeys, func(i int) string { return fmt.Sprint("site-", i) })
			return publishNames(w, labels, func(label, cid string) call {
				return restCall(http.MethodPost, "/names/"+label).withJSON(`{"cid": %q}`, cid).
					checkedBy(mentioning(cid))
			})
		}, []string{"name-publish"}},
		{"key-gen", size, func(w *workload) job {
			w.ipnsNames()
			keys := times(writesInRound, func(int) string { return w.newName() })
			generate := func(key string) call { return rpcCall("key/gen?arg=%s", key) }
			remove := rpcCall("key/rm?arg=%s", strings.Join(keys, "&arg="))
			return job{calls: callForEach(keys, generate), after: then(remove.checkedBy(anyResponse))}
		}, nil},
	}
}

// publishNames gives random names new values, and then resolves the last name.
func publishNames(w *workload, names []string, publish func(name, cid string) call) job {
	var name, value string
	calls := times(writesInRound, func(int) call {
		name, value = w.oneOf(names), w.oneOf(w.pins())
		return publish(name, value)
	})
	resolve := rpcCall("name/resolve?nocache=true&arg=/ipns/%s", name)
	return job{calls: calls, after: then(resolve.checkedBy(mentioning(value)))}
}
