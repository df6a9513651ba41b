package console

import (
	"crypto/rand"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// emptyFolderCID is an empty folder. The CID contains its block.
	emptyFolderCID = "bafyaabakaieac"
	// uploadPin is the name of the pin that holds an upload until a version contains it.
	uploadPin = "Upload into a published folder"
)

// version is the tree of a name's version. Each change publishes a new one, unless another user
// has published one meanwhile.
type version struct {
	c    *call
	at   wire.Version
	name wire.Name
}

func (v version) stat(p string) (entry, error) {
	e := entry{Name: v.at.File, Hash: v.at.Cid}
	switch kind := v.c.describe(v.c.ctx, e.Hash)[e.Hash].Kind; {
	case isFolder(kind):
		e.Type = folderType
	case kind == "" && p != "/":
		return entry{}, fault.Errorf(http.StatusServiceUnavailable,
			"cannot look up %s, because no reachable peer has the folder; try again later", p)
	}
	for name := range strings.FieldsFuncSeq(v.below()+p, func(r rune) bool { return r == '/' }) {
		if !e.isFolder() {
			return entry{}, noSuchPath(p)
		}
		entries, err := v.c.list(v.c.ctx, e.Hash)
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

// below returns the path below the CID, if `ipfs name publish` has published one.
func (v version) below() string { return strings.TrimPrefix(v.at.Path, "/ipfs/"+v.at.Cid) }

func (v version) mkdir(p string) error {
	return v.publish(map[string]string{p: emptyFolderCID})
}

func (v version) move(from, to string, moved entry) error {
	return v.publish(map[string]string{to: moved.Hash, from: ""})
}

func (v version) remove(p string, _ bool) error {
	return v.publish(map[string]string{p: ""})
}

func (v version) addInto(folder string) error {
	return v.upload(func(top string) string { return path.Join(folder, top) })
}

func (v version) swap(p string) error {
	if p == "/" {
		return v.c.replaceName(v.name)
	}
	v.c.upload.onTop = onlyOne()
	return v.upload(func(string) string { return p })
}

// upload publishes a version with the uploaded files and folders. to returns the path of each.
func (v version) upload(to func(top string) string) error {
	// With a random folder, the temporary pin cannot collide with a pin of the user.
	v.c.upload.folder = rand.Text() + "/"
	options := temporaryPin()
	edits := make(map[string]string)
	root := api.CidUndef
	options.Set("name", uploadPin)
	options.Set("wrap-with-directory", "true")
	if err := v.c.feedAdder(options, func(o api.AddedOutput) {
		root = o.Cid // it comes last
		if top, ok := strings.CutPrefix(o.Name, v.c.upload.folder); ok && !strings.Contains(top, "/") {
			edits[to(top)] = o.Cid.String()
		}
	}); err != nil {
		return err
	}
	err := v.publish(edits)
	_ = v.c.callAPI(http.MethodDelete, "/pins/"+root.String(), nil, nil) // expires if this fails
	return err
}

// publish publishes a version with new CIDs at the given paths. An empty CID removes its path.
func (v version) publish(edits map[string]string) error {
	if v.name.Gone != nil {
		return takenDown()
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
		child, _ := cid.Decode(hash) // undefined if empty
		var release func()
		root, release, err = v.c.o.Pins.Graft(v.c.ctx, root, p, child)
		if err != nil {
			return err
		}
		defer release()
	}
	if root.String() == v.at.Cid {
		return sameContent()
	}
	_, err = v.c.o.Sites.Change(v.c.ctx, v.name.IPNS,
		wire.NameRequest{Cid: root.String(), Over: v.at.Cid})
	return err
}
