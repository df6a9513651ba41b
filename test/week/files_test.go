package week

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/itest"
)

// files are the account's entries in `ipfs files`. A tenant has its own tree. Otherwise the
// administrator writes for the account, because a quota of bytes forbids it to.
type files struct {
	*account
	entries map[string]*content // by name
}

func newFiles(a *account) feature { return &files{a, make(map[string]*content)} }

func (f *files) steps() []step {
	return []step{{4, f.write}, {3, f.link}, {1, f.rename}, {7, f.removeAny}}
}

func (f *files) writer() caller {
	if f.tenants {
		return f.caller
	}
	return f.admin
}

func (f *files) write() {
	file, name := f.draw(), f.fresh("file")
	verb, command := "files-add", "add?cid-version=1&pin=false&to-files=/"+name
	if f.chance(50) {
		verb = "files-write"
		command = "files/write?create=true&cid-version=1&raw-leaves=true&arg=/" + name
	}
	f.create(verb, name, file, func(p peer) error {
		return refusalInTrailer("already has entry", errorOf(p.Upload(command, file.data)))
	})
}

// refusalInTrailer gives an error with this text the status of a refusal. Kubo's commands report it
// after their response has begun, where an error has no status.
func refusalInTrailer(text string, err error) error {
	if err != nil && statusOf(err) == 0 && strings.Contains(err.Error(), text) {
		return &itest.StatusError{Code: http.StatusInternalServerError, Body: err.Error()}
	}
	return err
}

func (f *files) link() {
	if file, ok := f.held(); ok {
		name := f.fresh("file")
		f.create("files-cp", name, file, func(p peer) error {
			return errorOf(p.RPC("files/cp", "/ipfs/"+file.cid, "/"+name))
		})
	}
}

const noFile = "no file"

func (f *files) create(verb, name string, file *content, send func(peer) error) {
	_, done := perform(f.writer(), change[string]{what: verb + " " + name + " " + file.cid,
		before: noFile, apply: becomes(digest(file.data)), send: send,
		look: func(p peer) (string, error) {
			data, err := p.ReadFile("/" + name)
			if err != nil && strings.Contains(err.Error(), "does not exist") {
				return noFile, nil
			}
			return digest([]byte(data)), err
		}})
	if !done {
		return
	}
	tree, _ := query(f.writer(), "CID of "+name, entriesOf) // `files write` builds another DAG
	f.entries[name] = &content{cid: tree[name], data: file.data}
	f.notef("%s has the CID %s", name, tree[name])
}

func (f *files) rename() {
	from, ok := pick(f.worker, f.entries)
	if !ok {
		return
	}
	to, file := f.fresh("file"), f.entries[from]
	_, done := perform(f.writer(), change[[]string]{
		what:   "files-mv " + from + " " + to + " " + file.cid,
		before: []string{from}, apply: becomes([]string{to}), look: existing(from, to),
		send: func(p peer) error { return errorOf(p.RPC("files/mv", "/"+from, "/"+to)) }})
	if done {
		delete(f.entries, from)
		f.entries[to] = file
	}
}

func (f *files) removeAny() {
	if name, ok := pick(f.worker, f.entries); ok {
		f.remove(name)
	}
}

func (f *files) remove(name string) {
	_, done := perform(f.writer(), change[[]string]{
		what:   "files-rm " + name + " " + f.entries[name].cid,
		before: []string{name}, apply: becomes([]string{}), look: existing(name),
		send: func(p peer) error {
			return refusalInTrailer("can't remove some files", errorOf(p.RPC("files/rm", "/"+name)))
		}})
	if done {
		delete(f.entries, name)
	}
}

// existing reads which of some entries exist.
func existing(names ...string) func(peer) ([]string, error) {
	return func(p peer) ([]string, error) {
		tree, err := entriesOf(p)
		return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return tree[n] == "" }), err
	}
}

// entriesOf returns the CIDs in the root of the caller's tree, by name.
func entriesOf(p peer) (map[string]string, error) {
	list, err := rpc[struct{ Entries []struct{ Name, Hash string } }](p, "files/ls", "/", "long=true")
	tree := make(map[string]string)
	for _, e := range list.Entries {
		tree[e.Name] = e.Hash
	}
	return tree, err
}

func (f *files) holdings() (all []holding) {
	for _, name := range sorted(f.entries) {
		all = append(all, holding{what: name, content: f.entries[name],
			read: func(p peer) ([]byte, error) {
				data, err := p.ReadFile("/" + name)
				return []byte(data), err
			}})
	}
	return all
}

func (f *files) check() {
	want := make(map[string]string)
	for name, file := range f.entries {
		want[name] = file.cid
	}
	partners := featureOf[*files](f.partner()).entries
	expect(f.caller, "the files of "+f.name, want, func(p peer) (map[string]string, error) {
		tree, err := entriesOf(p)
		for name := range tree {
			if foreign(f.account, name, partners) {
				delete(tree, name)
			}
		}
		return tree, err
	})
}

func (f *files) giveTo(other feature) { move(f.entries, other.(*files).entries) }

func (f *files) clear() {
	for _, name := range sorted(f.entries) {
		f.remove(name)
	}
}

func listFiles(p peer) (lines []string, err error) {
	tree, err := entriesOf(p)
	for _, name := range sorted(tree) {
		lines = append(lines, name+" "+tree[name])
	}
	return lines, err
}

// awaitTrees waits until every peer has had all blocks of every file tree.
func (r *run) awaitTrees() {
	owners := map[string]caller{"the cluster": r.operator}
	for _, w := range r.workers {
		for _, a := range w.accounts {
			if r.tenants {
				owners[a.name] = caller{r.operator.worker, a.clients}
			}
		}
	}
	for _, owner := range sorted(owners) {
		missing := slices.Clone(r.administrator)
		r.operator.until("copies of the files of "+owner, func() error {
			root, _ := query(owners[owner], "root of the files", func(p peer) (string, error) {
				stat, err := rpc[struct{ Hash string }](p, "files/stat", "/", "hash=true")
				return stat.Hash, err
			})
			missing = slices.DeleteFunc(missing,
				func(p peer) bool { return r.operator.hasDAG(p.Name, root) })
			if len(missing) > 0 {
				return fmt.Errorf("want %s on all peers, but %s lacks blocks", root, missing[0].Name)
			}
			return nil
		})
	}
}
