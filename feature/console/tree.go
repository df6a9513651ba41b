package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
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

// tree reads and changes the files of a place. Paths start with a slash.
type tree interface {
	// stat returns the entry at a path. Its error has the status 404 if nothing is there.
	stat(p string) (entry, error)
	mkdir(p string) error
	move(from, to string, moved entry) error
	remove(p string, folder bool) error
	// addInto stores the upload in a folder, and swap replaces p with it.
	addInto(folder string) error
	swap(p string) error
}

// filesTree is the tree of `ipfs files`.
type filesTree struct{ *call }

func (c filesTree) stat(p string) (entry, error) {
	var s struct{ Hash, Type string }
	err := c.runCommand(c.ctx, "files/stat", url.Values{"arg": {p}}, &s)
	// Kubo's errors for missing paths differ from others only in their text.
	if err != nil && (strings.Contains(err.Error(), "does not exist") ||
		strings.Contains(err.Error(), "not a directory")) {
		err = noSuchPath(p)
	}
	if s.Type == "directory" {
		return entry{Hash: s.Hash, Type: folderType}, err
	}
	return entry{Hash: s.Hash}, err
}

func (c filesTree) mkdir(p string) error {
	return c.runCommand(c.ctx, "files/mkdir", url.Values{"arg": {p}}, nil)
}

func (c filesTree) mv(from, to string) error {
	return c.runCommand(c.ctx, "files/mv", url.Values{"arg": {from, to}}, nil)
}

func (c filesTree) move(from, to string, moved entry) error {
	if err := c.mv(from, to); err != nil {
		return err
	}
	// Between folders of the same name, such as /a/x/f and /b/x/f, kubo copies instead of moving.
	left, err := c.stat(from)
	switch {
	case err != nil && fault.Status(err) != http.StatusNotFound:
		return fmt.Errorf("check that no copy is left at %s: %w", from, err)
	case err == nil && left.Hash == moved.Hash:
		return c.remove(from, true)
	}
	return nil
}

func (c filesTree) remove(p string, folder bool) error {
	options := url.Values{"arg": {p}}
	if folder {
		options.Set("recursive", "true")
	}
	return c.runCommand(c.ctx, "files/rm", options, nil)
}

func (c filesTree) addInto(folder string) error {
	options := url.Values{"to-files": {strings.TrimSuffix(folder, "/") + "/"}, "pin": {"false"},
		"silent": {"true"}}
	return c.feedCommand("add", options, nil)
}

// swap stores an upload in a temporary folder beside p. When the upload is complete, it replaces
// the old version.
func (c filesTree) swap(p string) error {
	if p == "/" {
		return errRoot()
	}
	temporary := path.Join(path.Dir(p), ".replacing-"+rand.Text()[:8])
	name := ""
	onTop := onlyOne()
	c.upload.onTop = func(top string) error {
		name = top
		return onTop(top)
	}
	if err := c.mkdir(temporary); err != nil {
		return err
	}
	err := c.addInto(temporary)
	if err == nil { // p may have changed during the upload
		err = c.checkUnchanged(c.filesPlace(), p)
	}
	if err == nil {
		err = c.mv(p, temporary+"/.old")
	}
	if err == nil {
		err = c.mv(path.Join(temporary, name), p)
	}
	if _, failed := c.stat(p); failed != nil {
		return errors.Join(err, failed) // the temporary folder still has the old version
	}
	return errors.Join(err, c.runCommand(context.WithoutCancel(c.ctx), "files/rm",
		url.Values{"arg": {temporary}, "recursive": {"true"}}, nil))
}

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
