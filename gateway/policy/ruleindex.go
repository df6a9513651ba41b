package policy

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/ipfs-shipyard/nopfs"
	"github.com/ipfs/boxo/path"
)

// ruleIndex holds the rules for content, names and paths. It keeps them as text with an index of 8
// bytes for each rule, and parses a rule only when a request may match it.
type ruleIndex struct {
	text  []byte // one rule per line
	seed  maphash.Seed
	index []uint64 // upper half: hash of the target; lower half: position in the text
	used  int      // bytes of rules in the text
}

// anyRoot is the target of a rule for a path under any root, such as /private/*.
const anyRoot = "*"

// maxWords bounds the words of a line that may belong to its path.
const maxWords = 64

// rule is a line of a denylist about content, a name or a path.
type rule struct {
	text    string
	target  string              // see targetOf, or anyRoot
	paths   []nopfs.BlockedPath // as the format reads the path, then see literalPaths
	exempts bool
	status  int // 0: none
}

// parseRule parses a line such as "/ipfs/CID/path gateway_status=451".
func parseRule(line []byte) (r rule, err error) {
	plain := string(withoutSign(line))
	r = rule{text: string(line), target: anyRoot, exempts: len(plain) < len(line),
		status: hintedStatus(plain)}
	word := strings.Fields(plain)[0]
	subpath := word
	if namesContent(line) {
		parts := append(strings.SplitN(word, "/", 4), "")
		subpath = parts[3]
		r.target, err = parseTarget(parts[1], parts[2])
		if err != nil {
			return r, err
		}
	}
	first, err := nopfs.NewBlockedPath(subpath)
	if err != nil {
		return r, err
	}
	r.paths = []nopfs.BlockedPath{first}
	if subpath != "" && !r.exempts {
		r.paths = append(r.paths, literalPaths(subpath+plain[len(word):])...)
	}
	return r, nil
}

// parseTarget returns the target of a rule with this root.
func parseTarget(namespace, text string) (string, error) {
	c, root, ok := rootOf(namespace, text)
	switch {
	case !ok:
		return "", fmt.Errorf("%q is not a CID", text)
	case !c.Defined() && (!strings.Contains(root, ".") || strings.ContainsAny(root, "*?%#:@")):
		return "", fmt.Errorf("%q is neither a key nor a domain", text)
	case namespace != path.IPNSNamespace && isEmptyContent(c.Hash()):
		return "", errors.New("an empty file or directory cannot be denied, because too much content " +
			"contains it")
	}
	return targetOf(namespace, c, root), nil
}

// literalPaths returns the paths that the rest of a line may mean if its author did not escape
// them. The format ends a path at a space, and nopfs reads + as one. A name can look like a hint or
// a comment, so the path may end after any word.
func literalPaths(text string) (paths []nopfs.BlockedPath) {
	text = strings.ReplaceAll(text, "+", "%2B")
	end := 0
	for word := range strings.FieldsSeq(text) {
		end += strings.Index(text[end:], word) + len(word)
		p, err := nopfs.NewBlockedPath(text[:end])
		if err != nil || len(paths) == maxWords {
			break
		}
		paths = append(paths, p)
	}
	return paths
}

func (r rule) matches(subpath string) bool {
	return slices.ContainsFunc(r.paths, func(p nopfs.BlockedPath) bool { return p.Matches(subpath) })
}

// isEmptyContent reports whether a multihash belongs to an empty file or directory. Programs break
// without those.
func isEmptyContent(sum []byte) bool {
	for c := range nopfs.SafeCids {
		key := c.KeyString() // ends with the multihash
		if at := len(key) - len(sum); at >= 0 && key[at:] == string(sum) {
			return true
		}
	}
	return false
}

// add adds the rule at a position of the text.
func (x *ruleIndex) add(line []byte, position int) error {
	hash := uint64(0)
	if sum, ok := plainCID(line); ok && !isEmptyContent(sum[:]) {
		hash = maphash.Bytes(x.seed, sum[:])
	} else {
		r, err := parseRule(line)
		if err != nil {
			return err
		}
		hash = maphash.String(x.seed, r.target)
	}
	if x.index == nil { // most lists have rules of one length, and of a CID at least
		x.index = make([]uint64, 0, (len(x.text)-position)/max(len(line)+1, sumBytes)+1)
	}
	x.index = append(x.index, hash>>33<<32|uint64(position))
	x.used += len(line) + 1
	return nil
}

// finish completes the index. It copies the rules if they are a small part of the text.
func (x *ruleIndex) finish() {
	slices.Sort(x.index)
	if cap(x.index) > 2*len(x.index) {
		x.index = slices.Clone(x.index)
	}
	if x.used > len(x.text)/2 {
		return
	}
	text := make([]byte, 0, x.used)
	for i, entry := range x.index {
		x.index[i] = entry>>32<<32 | uint64(len(text))
		text = append(append(text, x.line(entry)...), '\n')
	}
	x.text = text
}

// line returns the rule for an index entry.
func (x *ruleIndex) line(entry uint64) []byte {
	line, _, _ := bytes.Cut(x.text[uint32(entry):], []byte("\n"))
	return bytes.TrimSpace(line)
}

// find returns the last rule that matches a path below a target.
func (x *ruleIndex) find(target, subpath string) (r rule, ok bool) {
	if len(x.index) == 0 {
		return r, false
	}
	hash := maphash.String(x.seed, target) >> 33
	at, _ := slices.BinarySearch(x.index, (hash+1)<<32)
	for at--; at >= 0 && x.index[at]>>32 == hash; at-- {
		r, err := parseRule(x.line(x.index[at]))
		if err == nil && r.target == target && r.matches(subpath) {
			return r, true
		}
	}
	return r, false
}
