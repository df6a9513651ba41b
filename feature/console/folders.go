package console

import (
	"cmp"
	"context"
	"net/url"
	"path"
	"slices"
	"strconv"
	"sync"
)

// maxListed limits the number of folder entries that the console caches, or queues in a search. It
// also limits the objects that an upload to a bucket checks for changes.
const maxListed = 100_000

// entry is a file or folder, as in the output of the command ls.
type entry struct {
	Name string `json:"Name"`
	Hash string `json:"Hash"`
	Type int    `json:"Type"`
}

const folderType = 1

func (e entry) isFolder() bool { return e.Type == folderType }

// listingCache caches the entries of folders. The key is the folder's CID, so the cache never goes
// stale.
type listingCache struct {
	mu      sync.Mutex
	folders map[string][]entry
	entries int
}

// list returns the entries of a folder: folders first, then files, both by name. It reads only from
// the cluster. The caller must not change the result.
func (cr *contentReader) list(ctx context.Context, cid string) ([]entry, error) {
	l := &cr.listings
	l.mu.Lock()
	entries, cached := l.folders[cid]
	l.mu.Unlock()
	if cached {
		return entries, nil
	}
	var listed struct {
		Objects [1]struct {
			Links []entry `json:"Links"`
		} `json:"Objects"`
	}
	options := url.Values{"arg": {"/ipfs/" + cid}, "offline": {"true"}}
	err := cr.commands.run(ctx, "ls", options, &listed)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, err
	}
	entries = listed.Objects[0].Links
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.folders == nil || l.entries > maxListed {
		l.folders = make(map[string][]entry)
		l.entries = 0
	}
	l.folders[cid] = entries
	l.entries += len(entries) + 1
	return entries, nil
}

// treeEntry is a file or folder, together with its file tree and its path in that tree.
type treeEntry struct {
	entry
	tree fileTree
	path string
}

func hashes(all []treeEntry) (cids []string) {
	for _, at := range all {
		cids = append(cids, at.Hash)
	}
	return cids
}

// findFiles searches the queued folders breadth first, and returns up to entriesShown entries with
// matching names. complete is false if the search has reached a limit or an unreadable folder.
func (cr *contentReader) findFiles(ctx context.Context, queue []treeEntry,
	words matcher) (found []treeEntry, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	for complete = true; len(queue) > 0; queue = queue[1:] {
		entries, err := cr.list(ctx, queue[0].Hash)
		complete = complete && err == nil
		if ctx.Err() != nil || len(queue) > maxListed {
			return found, false
		}
		for _, e := range entries {
			if checkName(e.Name) != nil {
				continue
			}
			at := treeEntry{e, queue[0].tree, path.Join(queue[0].path, e.Name)}
			if words.matches(e.Name) {
				if len(found) == entriesShown {
					return found, false
				}
				found = append(found, at)
			}
			if e.isFolder() {
				queue = append(queue, at)
			}
		}
	}
	return found, complete
}

// readHead reads the beginning of a file. It reads only from the cluster, not from the IPFS
// network.
func (cr *contentReader) readHead(ctx context.Context, cid string,
	length int) (data []byte, err error) {
	err = cr.commands.run(ctx, "cat", url.Values{"arg": {"/ipfs/" + cid}, "offline": {"true"},
		"length": {strconv.Itoa(length)}}, &data)
	return data, err
}
