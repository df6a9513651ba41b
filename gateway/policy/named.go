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

// named holds the rules for content and names. It keeps them as text with an index of 8 bytes for
// each rule, and parses a rule only when a request may match it.
type named struct {
	text  []byte // one rule per line
	seed  maphash.Seed
	index []uint64 // upper half: hash of the target; lower half: position in the text
	used  int      // bytes of rules in the text
}

// rule is a line of a denylist about content or a name.
type rule struct {
	text    string
	target  string // see targetOf
	path    nopfs.BlockedPath
	exempts bool
	status  int // 0: none
}

// parseRule parses a line such as "/ipfs/CID/path gateway_status=451".
func parseRule(line []byte) (rule, error) {
	r := rule{text: string(line)}
	fields := strings.Fields(r.text)
	hints := make(map[string]string, len(fields))
	for _, field := range fields[1:] {
		name, value, _ := strings.Cut(field, "=")
		hints[name] = value
	}
	r.status = statusOf(hints)
	plain := string(withoutSign([]byte(fields[0])))
	r.exempts = plain != fields[0]
	parts := append(strings.SplitN(plain, "/", 4), "", "")
	c, root, ok := rootOf(parts[1], parts[2])
	switch {
	case !ok:
		return r, fmt.Errorf("%q is not a CID", parts[2])
	case !c.Defined() && (!strings.Contains(root, ".") || strings.ContainsAny(root, "*?%#:@")):
		return r, fmt.Errorf("%q is neither a key nor a domain", parts[2])
	case parts[1] != path.IPNSNamespace && isSafe(c.Hash()):
		return r, errors.New("an empty file or directory cannot be denied, because too much content " +
			"contains it")
	}
	r.target = targetOf(parts[1], c, root)
	var err error
	r.path, err = nopfs.NewBlockedPath(parts[3])
	return r, err
}

// isSafe reports whether a multihash belongs to an empty file or directory. Programs break without
// those.
func isSafe(sum []byte) bool {
	for c := range nopfs.SafeCids {
		key := c.KeyString() // ends with the multihash
		if at := len(key) - len(sum); at >= 0 && key[at:] == string(sum) {
			return true
		}
	}
	return false
}

// add adds the rule at a position of the text.
func (n *named) add(line []byte, place int) error {
	hash := uint64(0)
	if sum, ok := plainCID(line); ok && !isSafe(sum[:]) {
		hash = maphash.Bytes(n.seed, sum[:])
	} else {
		r, err := parseRule(line)
		if err != nil {
			return err
		}
		hash = maphash.String(n.seed, r.target)
	}
	if n.index == nil { // most lists have rules of one length
		n.index = make([]uint64, 0, (len(n.text)-place)/(len(line)+1)+1)
	}
	n.index = append(n.index, hash>>33<<32|uint64(place))
	n.used += len(line) + 1
	return nil
}

// finish completes the index. It copies the rules if they are a small part of the text.
func (n *named) finish() {
	slices.Sort(n.index)
	if cap(n.index) > 2*len(n.index) {
		n.index = slices.Clone(n.index)
	}
	if n.used > len(n.text)/2 {
		return
	}
	text := make([]byte, 0, n.used)
	for i, entry := range n.index {
		n.index[i] = entry>>32<<32 | uint64(len(text))
		text = append(append(text, n.line(entry)...), '\n')
	}
	n.text = text
}

// line returns the rule for an index entry.
func (n *named) line(entry uint64) []byte {
	line, _, _ := bytes.Cut(n.text[uint32(entry):], []byte("\n"))
	return bytes.TrimSpace(line)
}

// find returns the last rule that matches a path below a target.
func (n *named) find(target, below string) (r rule, ok bool) {
	if len(n.index) == 0 {
		return r, false
	}
	hash := maphash.String(n.seed, target) >> 33
	at, _ := slices.BinarySearch(n.index, (hash+1)<<32)
	for at--; at >= 0 && n.index[at]>>32 == hash; at-- {
		r, err := parseRule(n.line(n.index[at]))
		if err == nil && r.target == target && r.path.Matches(below) {
			return r, true
		}
	}
	return r, false
}
