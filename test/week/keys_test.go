package week

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// keys are the account's IPNS keys.
type keys struct {
	*account
	ids map[string]string // by name
}

func newKeys(a *account) feature { return &keys{a, make(map[string]string)} }

func (f *keys) steps() []step { return []step{{2, f.generate}, {1, f.rename}, {2, f.removeAny}} }

func (f *keys) generate() {
	name := f.fresh("key")
	_, done := perform(f.caller, change[bool]{what: "key-gen " + name, apply: becomes(true),
		send: func(p peer) error { return errorOf(p.RPC("key/gen", name)) }, look: hasKey(name)})
	if done {
		ids, _ := query(f.caller, "ID of "+name, keysOf)
		f.ids[name] = ids[name]
	}
}

func (f *keys) rename() {
	from, ok := pick(f.worker, f.ids)
	if !ok {
		return
	}
	to, id := f.fresh("key"), f.ids[from]
	_, done := perform(f.caller, change[[2]string]{what: "key-rename " + from + " " + to,
		before: [2]string{id, "none"}, apply: becomes([2]string{"none", id}),
		send: func(p peer) error { return errorOf(p.RPC("key/rename", from, to)) },
		look: func(p peer) ([2]string, error) {
			ids, err := keysOf(p)
			return [2]string{cmp.Or(ids[from], "none"), cmp.Or(ids[to], "none")}, err
		}})
	if done {
		delete(f.ids, from)
		f.ids[to] = id
	}
}

func (f *keys) removeAny() {
	if name, ok := pick(f.worker, f.ids); ok && f.removeKey(name) {
		delete(f.ids, name)
	}
}

func (a *account) removeKey(name string) bool {
	_, done := perform(a.caller, change[bool]{what: "key-rm " + name, before: true,
		apply: becomes(false), look: hasKey(name),
		send: func(p peer) error { return errorOf(p.RPC("key/rm", name)) }})
	return done
}

func hasKey(name string) func(peer) (bool, error) {
	return func(p peer) (bool, error) {
		ids, err := keysOf(p)
		return ids[name] != "", err
	}
}

// keysOf returns the IDs of the caller's keys, by name.
func keysOf(p peer) (map[string]string, error) {
	list, err := rpc[struct{ Keys []struct{ Name, ID string } }](p, "key/list")
	ids := make(map[string]string)
	for _, key := range list.Keys {
		ids[key.Name] = key.ID
	}
	return ids, err
}

func (f *keys) holdings() []holding { return nil }

func (f *keys) check() {
	partners := featureOf[*keys](f.partner()).ids
	expect(f.caller, "the keys of "+f.name, f.ids, func(p peer) (map[string]string, error) {
		ids, err := keysOf(p)
		for name := range ids {
			if !strings.Contains(name, "-key") || foreign(f.account, name, partners) {
				delete(ids, name)
			}
		}
		return ids, err
	})
}

func (f *keys) giveTo(other feature) { move(f.ids, other.(*keys).ids) }

func (f *keys) clear() {
	for _, name := range sorted(f.ids) {
		f.removeKey(name)
	}
	clear(f.ids)
}

// listKeys leaves out the keys named self, which the cluster creates itself.
func listKeys(p peer) (lines []string, err error) {
	ids, err := keysOf(p)
	for name, id := range ids {
		if !strings.HasPrefix(path.Base(name), "self") {
			lines = append(lines, name+" "+id)
		}
	}
	slices.Sort(lines)
	return lines, err
}
