package pinlist

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The lines of known programs. Each begins with a CID, after its prefix if it has one.
var (
	// `ipfs add`, `ipfs pin add`, `ipfs pin rm`, their equivalents here, and `w3 list`
	prefixedLine = regexp.MustCompile(`^(added|pinned|pinning|unpinned|⁂) +(\S+) *(.*)$`)
	// `ipfs pin ls`
	kuboPin = regexp.MustCompile(`^ (recursive|direct|indirect)(?:[ \t]+(.*))?$`)
	// `ipfs pin remote ls`; a terminal turns its tabs into spaces
	remotePin = regexp.MustCompile(`^(?:\t| {2,})(queued|pinning|pinned|failed)(?:(?:\t| +)(.*))?$`)
	// `underlay pin ls`, without its header
	ownPin = regexp.MustCompile(`^ {2,}(.*?) {2,}(recursive|direct) {2,}(\S+) {2,}(?:.*?) {2,}(.*)$`)
	// `ipfs-cluster-ctl pin ls`; its earlier releases have fewer columns at the end
	clusterPin = regexp.MustCompile(`^ \| (.*?) ?\| (PIN|META-PIN|CLUSTERDAG-PIN|SHARD-PIN)` +
		`(?:-DIRECT)? \| Repl\. Factor: (-1|\d+--\d+) \| Allocations: \[.*?\] \| ` +
		`(Direct|Recursive)(?:-\d+)?(?: \| Metadata: (yes|no))?(?: \| Exp: (.*?))?(?: \| Added: (.*))?$`)
	// `ipfs-cluster-ctl status`: a pin, and then each peer
	clusterStatus = regexp.MustCompile(`^(?: \| (.*)| )?:$`)
	peerStatus    = regexp.MustCompile(`^\s*> .*? : ([A-Z_]+)`)
	// `w3 ls --shards`, below a root
	shardsBranch = regexp.MustCompile(`^\s*[└├]─[┬─] shards\s*$`)
	shardsLeaf   = regexp.MustCompile(`^[\s│]*[└├]── \S+\s*$`)
	// the first and the last line of `w3 list`
	uploadsHeader = regexp.MustCompile(`^Content ID +Name$`)
	uploadsFooter = regexp.MustCompile(`^(\d+) items? – .* stored$`)
)

// readPlain reads a line outside a table, and the following lines that belong to it.
func (t *textReader) readPlain(line string) error {
	if m := uploadsFooter.FindStringSubmatch(line); m != nil {
		total, _ := strconv.Atoi(m[1]) // too many digits give the largest number
		t.total = max(t.total, total)
		return nil
	}
	it := t.newItem(t.in.number)
	if record := t.programFields(it, line); record != nil {
		t.fields.apply(it, record)
	} else {
		it.Err = it.readHandwritten(line)
	}
	if shardsBranch.MatchString(t.in.peek()) {
		for t.in.next(); shardsLeaf.MatchString(t.in.peek()); t.in.next() {
			t.notes.count("skipped %s "+skipShard, Entry{Number: t.in.number + 1})
		}
	}
	return t.emit(it)
}

// programFields returns the fields of a line that a known program has printed, or nil.
func (t *textReader) programFields(it *item, line string) []field {
	if m := prefixedLine.FindStringSubmatch(line); m != nil {
		return it.prefixedFields(m[1], m[2], m[3])
	}
	first, rest := cutWord(line)
	if peerStatus.MatchString(t.in.peek()) {
		if bare, unnamed := strings.CutSuffix(line, ":"); unnamed && rest == "" {
			first, rest = bare, ":"
		}
		if m := clusterStatus.FindStringSubmatch(rest); m != nil {
			it.setStatuses(t.readStatuses())
			return []field{cell("cid", first), cell("name", m[1])}
		}
	}
	if m := clusterPin.FindStringSubmatch(rest); m != nil {
		return it.clusterFields(first, m)
	}
	if m := kuboPin.FindStringSubmatch(rest); m != nil {
		if m[1] == "indirect" {
			m[2] = "" // this column has the root's CID, not a name
		}
		return []field{cell("cid", first), cell("type", m[1]), cell("name", m[2])}
	}
	if m := ownPin.FindStringSubmatch(rest); m != nil {
		return []field{cell("cid", first), cell("name", withoutDash(m[1])), cell("mode", m[2]),
			cell("COPIES", m[3]), cell("EXPIRES", m[4])}
	}
	if inWords(strings.TrimSpace(rest), "queued pinning pinned failed unpinned") && isCID(first) {
		return []field{cell("cid", first), cell("status", rest)}
	}
	if m := remotePin.FindStringSubmatch(rest); m != nil {
		return []field{cell("cid", first), cell("status", m[1]), cell("name", unescaped(m[2]))}
	}
	return nil
}

func (it *item) prefixedFields(prefix, c, rest string) []field {
	record := []field{cell("cid", c)}
	switch {
	case prefix == "unpinned":
		return append(record, cell("status", prefix))
	case prefix == "pinned" && inWords(rest, "recursively directly"):
		return append(record, cell("mode", strings.TrimSuffix(rest, "ly")))
	}
	it.Name = cmp.Or(it.Name, unescaped(rest))
	return record
}

// clusterFields returns the fields in a match of clusterPin.
func (it *item) clusterFields(c string, m []string) []field {
	name, kind, copies, mode, metadata, expires, added := m[1], m[2], m[3], m[4], m[5], m[6], m[7]
	if metadata == "yes" {
		it.notes.add(noteMetadata)
	}
	if expires != "" && expires != "∞" {
		it.notes.add(noteZone)
	}
	return []field{cell("cid", c), cell("name", name), cell("type", kind), cell("mode", mode),
		cell("copies", strings.Replace(copies, "--", "-", 1)), cell("expires", expires),
		cell("added", strings.TrimPrefix(added, "unknown"))}
}

// readStatuses reads the lines of the peers below a pin.
func (t *textReader) readStatuses() (statuses []string) {
	for peerStatus.MatchString(t.in.peek()) {
		statuses = append(statuses, peerStatus.FindStringSubmatch(t.in.next())[1])
	}
	return statuses
}

// bullet matches the beginning of an item in Markdown or YAML.
var bullet = regexp.MustCompile(`^(?:[-*+•]|\d{1,9}[.)])[ \t]+`)

// readHandwritten reads a line that a person has written: the location of a CAR file, or a CID with
// an optional name.
func (it *item) readHandwritten(line string) error {
	line = withoutComment(line[len(bullet.FindString(line)):])
	first, rest := cutWord(line)
	first = strings.TrimRight(first, ",;")
	words := wordsOf(line)
	isAddress := strings.Contains(first, "://") // its query may have separators
	switch {
	case locatesCAR(line) && (rest == "" || !isCID(first)):
		it.CAR = line
	case rest == "" && (len(words) < 2 || isAddress):
		it.Cid = first
	case len(words) > 1 && isCID(words[0]) && isCID(words[1]) && words[0] != words[1]:
		return errors.New("the line has several CIDs; put each on its own line")
	case isContent(first):
		it.Cid = first
		return it.readName(line[len(first):])
	case slices.ContainsFunc(words, isCID):
		return errNoHeader
	default:
		it.Cid = line // validation refuses this CID later
	}
	return nil
}

var errNoHeader = errors.New("a table needs a header that calls one column cid, such as cid,name")

// readName reads the text after a CID.
func (it *item) readName(rest string) error {
	name := strings.TrimSpace(rest)
	separators := []string{"\t", "| "}
	switch {
	case name != "" && isOneOf(name[0], ",;|"):
		separators[1], name = name[:1], strings.TrimSpace(name[1:])
	case strings.HasPrefix(rest, "  "):
		separators = append(separators, "  ")
	}
	first := name
	for _, separator := range separators {
		first, _, _ = strings.Cut(first, separator)
	}
	it.Name = cmp.Or(it.Name, withoutDash(strings.TrimSpace(first)))
	if first != name {
		for _, word := range wordsOf(name[len(first):]) {
			it.notes.further.addFields([]field{{label: unlabeled, text: word}}, it.Cid)
		}
		return optionError{errNoHeader} // any of the further columns may be the name
	}
	return nil
}

// comment matches the beginning of a comment. In "Punk #1" the sign is a part of the name.
var comment = regexp.MustCompile(`\s#(?:\s|$)|(?:\t|\s\s)#\D|^(\S+)\s+#\D`)

func withoutComment(line string) string {
	if !strings.Contains(line, "#") { // skip the slow regular expression
		return line
	}
	switch at := comment.FindStringSubmatchIndex(line); {
	case at == nil:
		return line
	case at[3] >= 0:
		return line[:at[3]]
	default:
		return strings.TrimSpace(line[:at[0]])
	}
}

// cutWord cuts a line before its first space or tab.
func cutWord(line string) (first, rest string) {
	if i := strings.IndexAny(line, " \t"); i >= 0 {
		return line[:i], line[i:]
	}
	return line, ""
}

// withoutDash returns "" for the dash that listings print in an empty column.
func withoutDash(text string) string {
	if text == "-" {
		return ""
	}
	return text
}

// unescaped returns the name for which kubo has printed a text with backslashes.
func unescaped(text string) string {
	if name, err := strconv.Unquote(`"` + strings.ReplaceAll(text, `"`, `\"`) + `"`); err == nil {
		return name
	}
	return text
}
