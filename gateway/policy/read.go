package policy

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"strings"

	"github.com/ipfs-shipyard/nopfs"
	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/textfile"
)

const (
	// separator ends the header of a list.
	separator = "---"
	// maxHeaderBytes bounds a header.
	maxHeaderBytes = 1 << 20
	// maxLineBytes bounds a rule. nopfs refuses a whole list because of one line of 2 MiB.
	maxLineBytes = 1 << 20
	// maxInvalidLines bounds how many of a list's invalid lines are reported in detail.
	maxInvalidLines = 20
)

// errNoList: a text is not a denylist.
var errNoList = errors.New("not a denylist")

type invalidLine struct {
	line int
	why  string
}

// reader parses a list.
type reader struct {
	*list
	exempts     bool   // the order of the double hashes matters
	nopfsText   []byte // the rules for nopfs
	lineNumbers []int  // their line numbers
	pending     []byte // the lines since the last rule or separator; they may be a header
	start       int    // number of lines before pending
	isDenylist  bool   // a rule names content or a hash, so the text is a denylist
}

// readList parses a denylist in the compact format. A rule that names content or a hash is in
// force, whatever the lines around it are. Invalid lines are counted. It fails if the text has no
// such rule, and more invalid lines than other rules.
func readList(name string, data []byte) (*list, error) {
	data = textfile.ToUTF8(data)
	if bytes.Count(data, []byte("\r")) > bytes.Count(data, []byte("\r\n")) { // old Mac newlines
		data = []byte(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data)))
	}
	r := &reader{list: &list{name: name, indexed: ruleIndex{text: data, seed: maphash.MakeSeed()}},
		exempts: exemptsHashes(data), nopfsText: []byte(separator + "\n")}
	r.read(data)
	r.indexed.finish()
	if err := r.match(); err != nil {
		return nil, fmt.Errorf("read denylist %s: %w", name, err)
	}
	r.hashes.sort()
	if !r.isDenylist && r.faults > r.size {
		return nil, fmt.Errorf("read denylist %s: %w: %d lines are invalid, %d are rules",
			name, errNoList,
			r.faults, r.size)
	}
	return r.list, nil
}

// read splits the text into headers and rules. A concatenation of several lists has several
// headers.
func (r *reader) read(data []byte) {
	number := 0
	position := 0
	end := headerEnd(data)
	for raw := range bytes.SplitSeq(data, []byte("\n")) {
		number++
		begin := position
		position += len(raw) + 1
		line := bytes.TrimSpace(raw)
		switch {
		case isSeparator(raw):
			r.header()
		case isRule(line) && (number > end || namesContent(raw)):
			r.noHeader()
			r.rule(line, number, begin)
		default:
			r.pending = append(append(r.pending, raw...), '\n')
			continue
		}
		r.pending = r.pending[:0]
		r.start = number
	}
	r.noHeader()
}

// rule adds the rule that begins at position in the text.
func (r *reader) rule(line []byte, number, position int) {
	if d, ok := plainHash(line); ok && !r.exempts {
		r.hashes = append(r.hashes, d)
		r.size++
		r.isDenylist = true
		return
	}
	if len(line) > maxLineBytes {
		r.fault(number, "the line is too long")
		return
	}
	if err := parse.CheckWords(line); err != nil {
		r.fault(number, err.Error())
		return
	}
	if !bytes.HasPrefix(withoutSign(line), []byte("//")) {
		if err := r.indexed.add(line, position); err != nil {
			r.fault(number, err.Error())
			return
		}
		r.accept(line, number)
		return
	}
	r.nopfsText = append(append(r.nopfsText, line...), '\n')
	r.lineNumbers = append(r.lineNumbers, number)
}

// accept counts a rule that is in force, and reports words after it that are not hints.
func (r *reader) accept(line []byte, number int) {
	r.size++
	r.isDenylist = r.isDenylist || namesContent(line)
	if err := checkHints(line); err != nil {
		r.fault(number, err.Error())
	}
}

// match lets nopfs parse its rules, and reports the skipped ones.
func (r *reader) match() error {
	if len(r.lineNumbers) == 0 {
		return nil
	}
	known, err := nopfs.NewDenylistReader(content{bytes.NewReader(r.nopfsText)})
	if err != nil {
		return err
	}
	left := known.Entries
	known.Entries = nil // only needed for listings
	for i, number := range r.lineNumbers {
		if len(left) == 0 || left[0].Line != uint64(i+2) { // the first line is the separator
			r.fault(number, "the rule names no content")
			continue
		}
		r.accept([]byte(left[0].RawValue), number)
		r.otherLines = append(r.otherLines, left[0].RawValue)
		left = left[1:]
	}
	r.rules = known
	return nil
}

// noHeader reports the pending lines that are neither rules nor comments.
func (r *reader) noHeader() {
	number := r.start
	for line := range bytes.SplitSeq(r.pending, []byte("\n")) {
		number++
		line = bytes.TrimSpace(line)
		if len(line) > 0 && line[0] != '#' {
			r.fault(number, "the line is not a rule")
		}
	}
}

// header parses the pending lines as a header. An invalid one is parsed field by field.
func (r *reader) header() {
	if len(r.pending) > maxHeaderBytes {
		r.noHeader()
		return
	}
	if r.fields(r.pending) == nil {
		return
	}
	number := r.start
	first := r.start
	var field []byte
	check := func() {
		if err := r.fields(field); err != nil {
			r.fault(first+1, "invalid header: "+err.Error())
		}
	}
	for line := range bytes.SplitAfterSeq(r.pending, []byte("\n")) {
		// An indented line belongs to the field above.
		if len(line) > 0 && bytes.IndexByte([]byte(" \t\r\n#"), line[0]) < 0 {
			check()
			field = nil
			first = number
		}
		field = append(field, line...)
		number++
	}
	check()
}

// fields applies the fields of a header that this package uses.
func (r *reader) fields(text []byte) error {
	var h struct {
		Version int               `yaml:"version"`
		Hints   map[string]string `yaml:"hints"`
	}
	if err := yaml.Unmarshal(text, &h); err != nil {
		return err
	}
	if status := statusOf(h.Hints[statusHint]); status != 0 {
		r.status = status
	}
	if h.Version > 1 {
		return fmt.Errorf("version %d is unknown; the rules are read as those of version 1", h.Version)
	}
	return nil
}

func (l *list) fault(line int, why string) {
	l.faults++
	if len(l.invalid) < maxInvalidLines {
		l.invalid = append(l.invalid, invalidLine{line, why})
	}
}

// headerEnd returns the number of the line that ends the first header, or 0.
func headerEnd(data []byte) int {
	number := 0
	for line := range bytes.SplitSeq(data[:min(len(data), maxHeaderBytes)], []byte("\n")) {
		number++
		if isSeparator(line) {
			return number
		}
	}
	return 0
}

func isSeparator(line []byte) bool { return string(bytes.TrimRight(line, " \t\r")) == separator }

func isRule(line []byte) bool {
	line = withoutSign(line)
	return len(line) > 1 && line[0] == '/'
}

// namesContent reports whether a rule is about content, names or hashes, rather than a path under
// any root, such as /private/*.
func namesContent(line []byte) bool {
	line = withoutSign(line)
	for _, prefix := range []string{"//", "/ipfs/", "/ipns/", "/ipld/"} {
		if bytes.HasPrefix(line, []byte(prefix)) {
			return true
		}
	}
	return false
}

// withoutSign returns a rule without its exemption sign.
func withoutSign(line []byte) []byte {
	if len(line) > 0 && bytes.IndexByte([]byte("+-!"), line[0]) >= 0 {
		return line[1:]
	}
	return line
}
