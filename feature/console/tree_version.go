package console

import (
	"crypto/rand"
	"net/http"
	"path"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// emptyFolderCID is the CID of an empty folder. It is an identity CID, so it needs no stored
	// block.
	emptyFolderCID = "bafyaabakaieac"
	// uploadPin is the name of the temporary pin that holds an upload until it is part of a name's new
	// version.
	uploadPin = "Upload into a published folder"
)

// versionBackend is the tree of files in one version of a name, or in a pin. Each change publishes
// a new version of the name. A change fails if another user has published a version meanwhile.
type versionBackend struct {
	c       *call
	trees   *treeFinder
	version api.Version
	name    api.Name
}

func (v versionBackend) stat(p string) (entry, error) {
	e := entry{Name: v.version.File, Hash: v.version.Cid}
	switch kind := v.trees.reader.describe(v.c.ctx, e.Hash)[e.Hash].Kind; {
	case isFolder(kind):
		e.Type = folderType
	case kind == "" && p != "/":
		return entry{}, fault.Errorf(http.StatusServiceUnavailable,
			"cannot look up %s, because no reachable peer has the folder; try again later", p)
	}
	for name := range strings.FieldsFuncSeq(v.subpath()+p, func(r rune) bool { return r == '/' }) {
		if !e.isFolder() {
			return entry{}, noSuchPath(p)
		}
		entries, err := v.trees.reader.list(v.c.ctx, e.Hash)
		if err != nil {
			return entry{}, err
		}
		i := slices.IndexFunc(entries, func(e entry) bool { return e.Name == name })
		if i < 0 {
			return entry{}, noSuchPath(p)
		}
		e = entries[i]
	}
	return e, nil
}

// subpath returns the part of the version's path after its CID. Only `ipfs name publish` creates
// versions with such a part.
func (v versionBackend) subpath() string {
	return strings.TrimPrefix(v.version.Path, "/ipfs/"+v.version.Cid)
}

func (v versionBackend) mkdir(p string) error {
	return v.publish(map[string]string{p: emptyFolderCID})
}

func (v versionBackend) move(from, to string, moved entry) error {
	return v.publish(map[string]string{to: moved.Hash, from: ""})
}

func (v versionBackend) remove(p string, _ bool) error {
	return v.publish(map[string]string{p: ""})
}

func (v versionBackend) addInto(folder string) error {
	return v.upload(func(top string) string { return path.Join(folder, top) })
}

func (v versionBackend) replace(p string) error {
	if p == "/" {
		return v.trees.publisher.replaceName(v.c, v.name)
	}
	v.c.upload.onTopLevel = onlyOne()
	return v.upload(func(string) string { return p })
}

// upload publishes a version with the uploaded files and folders. The callback maps the name of
// each top-level entry to its path in the new version.
func (v versionBackend) upload(to func(top string) string) error {
	// Wrap the upload in a randomly named folder, so that its temporary pin has a CID that no user has
	// pinned.
	v.c.upload.folder = rand.Text() + "/"
	options := temporaryPin()
	edits := make(map[string]string)
	root := clusterapi.CidUndef
	options.Set("name", uploadPin)
	options.Set("wrap-with-directory", "true")
	if err := v.trees.uploader.streamToAdder(v.c, options, replaceOptions,
		func(o clusterapi.AddedOutput) {
			root = o.Cid // the adder reports the upload's root last
			if top, ok := strings.CutPrefix(o.Name, v.c.upload.folder); ok && !strings.Contains(top, "/") {
				edits[to(top)] = o.Cid.String()
			}
		}); err != nil {
		return err
	}
	err := v.publish(edits)
	// If the unpin fails, the temporary pin expires by itself.
	_ = v.c.callAPI(http.MethodDelete, "/pins/"+root.String(), nil, nil)
	return err
}

// publish publishes a version with new CIDs at the given paths. An empty CID removes its path.
func (v versionBackend) publish(edits map[string]string) error {
	if v.name.Gone != nil {
		return errTakenDown()
	}
	top, err := v.stat("/")
	if err != nil {
		return err
	}
	root, err := cid.Decode(top.Hash)
	if err != nil {
		return err
	}
	for p, hash := range edits {
		child, _ := cid.Decode(hash) // an empty hash gives cid.Undef, which removes the path
		var release func()
		root, release, err = v.trees.pins.Graft(v.c.ctx, root, p, child)
		if err != nil {
			return err
		}
		defer release()
	}
	if root.String() == v.version.Cid {
		return errSameContent()
	}
	_, err = v.trees.sites.Change(v.c.ctx, v.name.IPNS,
		api.NameRequest{Cid: root.String(), Over: v.version.Cid})
	return err
}
