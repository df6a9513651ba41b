package buckets

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	ufsio "github.com/ipfs/boxo/ipld/unixfs/io"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/peer/pins"
)

// folderBuilder builds nested folders from keys in sorted order. It keeps only one path in memory.
type folderBuilder struct {
	dag  linkingDAG
	path []string          // the folder names of the current path; the first is the unnamed root
	open []ufsio.Directory // the unfinished folder for each name in path
}

// leave stores the innermost open folder, and links it into its parent. The folder replaces any
// file with the same name.
func (f *folderBuilder) leave(ctx context.Context) (ipld.Node, error) {
	n := len(f.open) - 1
	node, err := f.dag.store(ctx, f.open[n])
	if err != nil {
		return nil, err
	}
	if n > 0 {
		if err := f.open[n-1].AddChild(ctx, f.path[n], node); err != nil {
			return nil, err
		}
	}
	f.path, f.open = f.path[:n], f.open[:n]
	return node, nil
}

// enter makes path the current folder, storing and creating folders as needed.
func (f *folderBuilder) enter(ctx context.Context, path ...string) error {
	for len(f.path) > len(path) || !slices.Equal(f.path, path[:len(f.path)]) {
		if _, err := f.leave(ctx); err != nil {
			return err
		}
	}
	for _, name := range path[len(f.path):] {
		dir, err := f.dag.newFolder()
		if err != nil {
			return err
		}
		f.path, f.open = append(f.path, name), append(f.open, dir)
	}
	return nil
}

// isPath reports whether an object's key is a valid path in a folder.
func isPath(key string) bool {
	invalid := func(name string) bool { return name == "" || name == "." || name == ".." }
	return !slices.ContainsFunc(strings.Split(strings.TrimSuffix(key, "/"), "/"), invalid)
}

// isOnIPFS reports whether a version has content that a folder may show.
func (o Object) isOnIPFS() bool { return o.Exists() && !o.IsPrivate() }

// put adds an object, unless it is private or its key is not a valid path. A key ending in a slash
// is only a folder.
func (f *folderBuilder) put(ctx context.Context, o Object) error {
	if !isPath(o.Key) || !o.isOnIPFS() {
		return nil
	}
	path := strings.Split("/"+o.Key, "/")
	name := path[len(path)-1]
	if err := f.enter(ctx, path[:len(path)-1]...); err != nil {
		return err
	}
	if name == "" {
		return nil
	}
	file, err := stubOf(o)
	if err != nil {
		return err
	}
	return f.open[len(f.open)-1].AddChild(ctx, name, file)
}

// isHidden reports whether a website leaves out an object that a snapshot has, such as .env.
func (o Object) isHidden() bool { return o.isOnIPFS() && isPath(o.Key) && website.IsHidden(o.Key) }

// selection reports whether a folder has an object. An error ends the build of that folder.
type selection func(Object) (bool, error)

func (f *folderBuilder) putAll(ctx context.Context, b *Bucket, selects selection,
	errorKey string) error {
	// Add the error page before the objects, so that a folder with the same name replaces it.
	if errorKey != "" {
		page, err := b.shownAt(ctx, errorFile, errorKey)
		if err != nil {
			return err
		}
		if err := f.put(ctx, page); err != nil {
			return err
		}
	}
	for o, err := range b.Current(ctx) {
		if err != nil {
			return err
		}
		if errorKey != "" && o.Key == errorFile {
			continue
		}
		selected, err := selects(o)
		if err != nil {
			return err
		}
		if !selected {
			continue
		}
		if err := f.put(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// asFolder returns the store step that stores the selected current objects as a folder. It reads no
// content. errorKey is the key of the error document, or empty.
func (b *Bucket) asFolder(root *clusterapi.Cid, selects selection, errorKey string) pins.Store {
	return func(ctx context.Context, _ pins.Write, to ipld.DAGService) ([]clusterapi.Cid, error) {
		f := &folderBuilder{dag: linkingDAG{to}}
		if err := f.putAll(ctx, b, selects, errorKey); err != nil {
			return nil, fmt.Errorf("make a folder of bucket %s: %w", b.Name, err)
		}
		if err := f.enter(ctx, ""); err != nil {
			return nil, err
		}
		node, err := f.leave(ctx)
		if err != nil {
			return nil, err
		}
		*root = clusterapi.NewCid(node.Cid())
		return []clusterapi.Cid{*root}, nil
	}
}

// Snapshot pins the current objects as a folder, for the owner of ctx, and returns its CID. The
// permission must allow listing and reading all objects.
func (b *Bucket) Snapshot(ctx context.Context, may Permission) (root clusterapi.Cid, err error) {
	if err := may(AccessRequest{Action: ListBucket}); err != nil {
		return root, err
	}
	if b.IsPrivate() {
		return root, ErrNeedsIPFS
	}
	if changing, err := b.KindProgress(ctx); changing != nil || err != nil {
		return root, cmp.Or(err, error(ErrChanging))
	}
	owner := authz.OwnerOf(ctx).Name
	all := func(o Object) (bool, error) {
		return true, may(AccessRequest{Action: GetObject, Key: o.Key})
	}
	err = b.s.o.Pins.StoreAndClaim(ctx, consensus.CommitOptions{}, owner, b.asFolder(&root, all, ""),
		func(ctx context.Context, _ authz.Owner) ([]records.Use, []pinset.Op, error) {
			pinned, err := b.s.o.State.Local().Entry(ctx, root)
			if err != nil || pinned.PinOf(owner).Defined() {
				return nil, nil, err
			}
			return []records.Use{{Cid: root, Name: "s3://" + b.Name, CopiesOf: b.claimant()}}, nil, nil
		})
	return root, err
}

// errorFile is the page that the gateway serves for missing paths. A bucket's error document
// appears in its website under this name, as well as under its own key.
const errorFile = "404.html"

// errorKeyIn returns the key of the error document in a website configuration, or "".
func errorKeyIn(config string) string {
	var parsed struct {
		ErrorDocument struct {
			Key string `xml:"Key"`
		} `xml:"ErrorDocument"`
	}
	if xml.Unmarshal([]byte(config), &parsed) != nil || checkKey(parsed.ErrorDocument.Key) != nil {
		return "" // the configuration is invalid, or names no valid object key
	}
	return parsed.ErrorDocument.Key
}

// shownAt returns the object that a website has at a key. For errorFile that is the error document,
// if it exists.
func (b *Bucket) shownAt(ctx context.Context, key, errorKey string) (Object, error) {
	if key == errorFile && errorKey != "" {
		page, err := b.head(ctx, errorKey)
		if err != nil || page.isOnIPFS() {
			page.Key = errorFile
			return page, err
		}
	}
	return b.head(ctx, key)
}
