package buckets

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipld/merkledag"
	ufsio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/gateway/website"
)

// folderUpdate changes the folder of a bucket for some keys. It reads and stores only the folders
// on their paths, and the result equals the folder that is built from all objects.
type folderUpdate struct {
	*Bucket
	dag      linkingDAG
	errorKey string // the key of the website's error document, or empty
}

// root returns the new root folder.
func (u folderUpdate) root(ctx context.Context, old cid.Cid, keys []string) (ipld.Node, error) {
	node, err := u.dag.Get(ctx, old)
	if err != nil {
		return nil, err
	}
	if slices.Contains(keys, u.errorKey) {
		keys = append(slices.Clip(keys), errorFile)
	}
	keys = slices.DeleteFunc(slices.Clone(keys),
		func(key string) bool { return !isPath(key) || website.IsHidden(key) })
	return u.folder(ctx, node, "", keys)
}

// folder returns the updated folder for a key prefix. The changed keys are given without that
// prefix. old is nil for a new folder.
func (u folderUpdate) folder(ctx context.Context, old ipld.Node, prefix string,
	changed []string) (ipld.Node, error) {
	dir, err := u.open(old)
	if err != nil {
		return nil, err
	}
	below := groupByName(changed)
	entries := make(map[string]ipld.Node)
	removed := false
	// Removals come first, so that the folder is sharded only if it ends up large.
	for _, name := range slices.Sorted(maps.Keys(below)) {
		before, err := dir.Find(ctx, name)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		after, err := u.entry(ctx, before, prefix+name, below[name])
		if err != nil {
			return nil, err
		}
		if after != nil {
			entries[name] = after
		} else if before != nil {
			removed = true
			if err := dir.RemoveChild(ctx, name); err != nil {
				return nil, err
			}
		}
	}
	for name, node := range entries {
		if err := dir.AddChild(ctx, name, node); err != nil {
			return nil, err
		}
	}
	node, err := u.dag.store(ctx, dir)
	if err != nil {
		return nil, err
	}
	if _, sharded := dir.(*ufsio.HAMTDirectory); sharded && removed {
		return u.unshardIfSmall(ctx, node)
	}
	return node, nil
}

// groupByName groups paths by their first component. Each group lists the rest of its paths.
func groupByName(paths []string) map[string][]string {
	groups := make(map[string][]string)
	for _, path := range paths {
		name, rest, isFolder := strings.Cut(path, "/")
		if isFolder {
			groups[name] = append(groups[name], rest)
		} else if name != "" && groups[name] == nil { // skip the empty path, which is the folder itself
			groups[name] = []string{}
		}
	}
	return groups
}

// open opens a folder for changes. A sharded folder stays sharded, because boxo's unsharding
// depends on the order of the changes, and uses a different threshold than its sharding.
func (u folderUpdate) open(node ipld.Node) (ufsio.Directory, error) {
	if node == nil {
		return u.dag.newFolder()
	}
	dir, err := ufsio.NewDirectoryFromNode(u.dag, node)
	if err != nil {
		return nil, err
	}
	dir.SetCidBuilder(merkledag.V1CidPrefix())
	if dynamic, ok := dir.(*ufsio.DynamicDirectory); ok {
		if sharded, ok := dynamic.Directory.(*ufsio.HAMTDirectory); ok {
			return sharded, nil
		}
	}
	return dir, nil
}

// entry returns the folder or the file for a key, or nil. A folder hides a file of the same name.
// changed lists the changed keys in that folder, relative to it.
func (u folderUpdate) entry(ctx context.Context, old ipld.Node, key string,
	changed []string) (ipld.Node, error) {
	if !isFolder(old) {
		old = nil
	}
	if len(changed) == 0 && old != nil {
		return old, nil
	}
	if len(changed) > 0 {
		folder, err := u.folder(ctx, old, key+"/", changed)
		if err != nil {
			return nil, err
		}
		if len(folder.Links()) > 0 {
			return folder, nil
		}
		own, err := u.head(ctx, key+"/")
		if err != nil {
			return nil, err
		}
		if own.isOnIPFS() {
			return folder, nil
		}
	}
	o, err := u.shownAt(ctx, key, u.errorKey)
	if err != nil {
		return nil, err
	}
	if !o.isOnIPFS() {
		return nil, nil
	}
	return stubOf(o)
}

var errLarge = errors.New("the folder needs shards")

// unshardIfSmall builds a sharded folder again from its entries, unless it certainly needs shards.
func (u folderUpdate) unshardIfSmall(ctx context.Context, node ipld.Node) (ipld.Node, error) {
	sharded, err := u.open(node)
	if err != nil {
		return nil, err
	}
	var links []ipld.Link
	bytes := 0
	err = sharded.ForEachLink(ctx, func(link *ipld.Link) error {
		links = append(links, *link)
		bytes += len(link.Name) + link.Cid.ByteLen()
		if bytes > ufsio.HAMTShardingSize {
			return errLarge
		}
		return nil
	})
	if errors.Is(err, errLarge) {
		return node, nil
	}
	if err != nil {
		return nil, err
	}
	dir, err := u.dag.newFolder()
	if err != nil {
		return nil, err
	}
	for _, link := range links {
		stored := stubNode{fileNode: fileNode{cid: link.Cid, dagSize: link.Size}}
		if err := dir.AddChild(ctx, link.Name, stored); err != nil {
			return nil, err
		}
	}
	return u.dag.store(ctx, dir)
}
