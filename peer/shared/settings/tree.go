package settings

import (
	"maps"
	"reflect"
	"slices"
)

// Tree is a configuration in the form of a JSON file.
type Tree = map[string]any

// Change is a new value for one path of a tree, or its removal. A value is never an object with
// members, because each member has its own change.
type Change struct {
	Path    Path
	Removed bool
	Value   any
}

// Diff lists the changes from before to after, sorted by path. Apply(before, Diff(before, after))
// equals after.
func Diff(before, after Tree) []Change { return diff(nil, nil, before, after) }

func diff(changes []Change, at Path, before, after Tree) []Change {
	names := maps.Clone(before)
	if names == nil {
		names = make(Tree)
	}
	maps.Copy(names, after)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		path := at.below(name)
		was, had := before[name]
		is, has := after[name]
		wasTree, wasObject := was.(Tree)
		isTree, isObject := is.(Tree)
		switch {
		case !has:
			changes = append(changes, Change{Path: path, Removed: true})
		case isObject && (wasObject || len(isTree) > 0):
			changes = diff(changes, path, wasTree, isTree)
		case !had || !reflect.DeepEqual(was, is):
			changes = append(changes, Change{Path: path, Value: is})
		}
	}
	return changes
}

// Apply returns a copy of the tree with the changes, which must be sorted by path. Non-object
// values along a path are replaced with objects.
func Apply(tree Tree, changes []Change) Tree {
	tree = clone(tree)
	for _, c := range changes {
		at := tree
		last := len(c.Path) - 1
		for _, name := range c.Path[:last] {
			below, ok := at[name].(Tree)
			if !ok {
				below = make(Tree)
				at[name] = below
			}
			at = below
		}
		if c.Removed {
			delete(at, c.Path[last])
			continue
		}
		at[c.Path[last]] = cloneValue(c.Value)
	}
	return tree
}

func clone(tree Tree) Tree {
	copies := make(Tree, len(tree))
	for name, value := range tree {
		copies[name] = cloneValue(value)
	}
	return copies
}

// cloneValue returns a copy of a value that is safe to modify. Lists are shared: they never change.
func cloneValue(value any) any {
	if below, ok := value.(Tree); ok {
		return clone(below)
	}
	return value
}

// lookup returns the value at a path of a tree.
func lookup(tree Tree, path Path) (value any, ok bool) {
	value = tree
	for _, name := range path {
		at, isTree := value.(Tree)
		value, ok = at[name]
		if !isTree || !ok {
			return nil, false
		}
	}
	return value, true
}

// copyPaths lists the changes that give a tree the values of from at some paths. No path is above
// another.
func copyPaths(tree, from Tree, paths []Path) (changes []Change) {
	for _, path := range paths {
		value, ok := lookup(from, path)
		if ok {
			changes = append(changes, Change{Path: path, Value: value})
		} else if _, there := lookup(tree, path); there {
			changes = append(changes, Change{Path: path, Removed: true})
		}
	}
	return changes
}
