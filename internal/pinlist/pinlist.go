// Package pinlist reads lists of pins as people and services write them: a CID on each line, JSON
// lines, a JSON array, or a table with a header. Lines that begin with # are comments.
package pinlist

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/underlay/underlay/internal/pasted"
	"github.com/underlay/underlay/internal/textfile"
)

// Entry is an item of a list. Its JSON is a line that Read understands.
type Entry struct {
	Number int   `json:"-"` // of the line, or in the array; from 1
	Err    error `json:"-"` // the item cannot be read

	Cid string `json:"cid"` // as written
	api.PinOptions
	Timestamp   time.Time  `json:"timestamp,omitzero"`
	Allocations []string   `json:"allocations,omitempty"`
	CAR         string     `json:"car,omitempty"` // path or URL of a file with the blocks
	Published   *Published `json:"published,omitempty"`
	Shard       bool       `json:"-"` // a part of another pin of IPFS Cluster
}

// Published is the name under which an entry is published.
type Published struct {
	Label string `json:"label"`
	Title string `json:"title,omitempty"`
	File  string `json:"file,omitempty"`
}

// Read calls f for each entry until f fails. Entries have the default options unless they name
// their own. An invalid entry does not end the list.
func Read(r io.Reader, defaults api.PinOptions, f func(Entry) error) error {
	in := bufio.NewReader(transform.NewReader(r, unicode.BOMOverride(transform.Nop)))
	skipped := skipComments(in)
	if start, _ := in.Peek(1); string(start) == "[" {
		return readArray(&lineCounter{in, skipped + 1}, defaults, f)
	}
	var columns *table
	blank := strings.NewReader(strings.Repeat("\n", skipped)) // keeps the line numbers
	lines := textfile.Lines(io.MultiReader(blank, in))
	begun := false // until then a header may come, after a title
	for number := 1; lines.Scan(); number++ {
		line := strings.TrimSpace(lines.Text())
		if isComment(line) {
			continue
		}
		if !begun {
			if _, err := pasted.Path(line); err == nil || line[0] == '{' {
				begun = true
			} else if columns = header(lines.Text()); columns != nil {
				begun = true
				continue
			}
		}
		e := Entry{Number: number, PinOptions: defaults}
		switch {
		case columns != nil:
			e.Err = columns.read(&e, lines.Text())
		case line[0] == '{':
			e.Err = explain(e.decode([]byte(line)), []byte(lines.Text()))
		default:
			e.readPlain(line)
		}
		if err := f(e); err != nil {
			return err
		}
	}
	return lines.Err()
}

// isComment reports whether a line has no entry: it is a comment, a code fence, an empty row, or
// a spreadsheet's separator hint.
func isComment(line string) bool {
	line = strings.TrimFunc(line, func(r rune) bool { return r <= ' ' || textfile.IsInvisible(r) })
	return strings.Trim(line, ",; \t") == "" || line[0] == '#' || strings.HasPrefix(line, "// ") ||
		textfile.IsFence(line) || strings.HasPrefix(line, "sep=") && len(line) <= len("sep=;")
}

// skipComments skips the comments at the start, and the indentation of an array. It returns the
// number of skipped lines.
func skipComments(in *bufio.Reader) (lines int) {
	for n := 1; ; n++ {
		start, err := in.Peek(n)
		switch {
		case err != nil:
			return lines
		case string(bytes.TrimSpace(start)) == "[":
			_, _ = in.Discard(n - 1) // they are buffered
			return lines
		case start[n-1] != '\n':
		case !isComment(string(start)) || bytes.ContainsRune(bytes.TrimSpace(start), '\r'):
			return lines
		default:
			_, _ = in.Discard(n)
			lines, n = lines+1, 0
		}
	}
}

// lineCounter tracks the current line number.
type lineCounter struct {
	io.Reader
	line int
}

func (c *lineCounter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.line += bytes.Count(p[:n], []byte("\n"))
	return n, err
}

func readArray(in *lineCounter, defaults api.PinOptions, f func(Entry) error) error {
	items := json.NewDecoder(in)
	if _, err := items.Token(); err != nil {
		return fmt.Errorf("read the array: %w", err)
	}
	for number := 1; items.More(); number++ {
		var raw json.RawMessage
		if err := items.Decode(&raw); err != nil {
			rest, _ := io.ReadAll(items.Buffered())
			rest = bytes.TrimLeft(rest, ", \t\r\n")
			if at, problem := syntaxFault(rest); problem != "" {
				return fmt.Errorf("line %d has %s", in.line-bytes.Count(rest[at:], []byte("\n")), problem)
			}
			return fmt.Errorf("read item %d of the array: %w", number, err)
		}
		e := Entry{Number: number, PinOptions: defaults}
		if json.Unmarshal(raw, &e.Cid) != nil {
			e.Err = explain(e.decode(raw), raw)
		}
		if err := f(e); err != nil {
			return err
		}
	}
	_, err := items.Token()
	rest, _ := io.ReadAll(io.LimitReader(io.MultiReader(items.Buffered(), in), 4<<10))
	for line := range strings.Lines(string(rest)) {
		if !isComment(line) {
			err = io.ErrUnexpectedEOF
		}
	}
	if err != nil {
		return errors.New("the list does not end with the bracket of its array")
	}
	return nil
}

// readPlain reads a CID, the location of a CAR file, or a line of `ipfs pin ls --names`.
func (e *Entry) readPlain(line string) {
	if f := strings.SplitN(line+" ", " ", 3); f[1] == "recursive" || f[1] == "direct" {
		e.Cid, e.Mode = f[0], api.PinModeFromString(f[1])
		e.Name = cmp.Or(strings.TrimSpace(f[2]), e.Name)
		return
	}
	line, _, _ = strings.Cut(strings.ReplaceAll(line, "\t#", " #"), " #")
	line = strings.TrimSpace(line)
	if file, _, _ := strings.Cut(line, "?"); IsCAR(file) {
		e.CAR = line
	} else {
		e.Cid = line
	}
}

// IsCAR reports whether a name has the suffix of CAR files.
func IsCAR(name string) bool { return strings.HasSuffix(strings.ToLower(name), ".car") }

// link is a CID as a string, or as {"/": CID}.
type link string

func (l *link) UnmarshalJSON(raw []byte) error {
	if raw[0] != '{' {
		return json.Unmarshal(raw, (*string)(l))
	}
	var object map[string]string
	err := json.Unmarshal(raw, &object)
	*l = link(object["/"])
	return err
}

// decode reads an object of IPFS Cluster, of the pinning service API, or of a provider's listing.
func (e *Entry) decode(raw []byte) error {
	o := struct {
		*Entry
		Cid                  link           `json:"cid"`
		PinHash              link           `json:"ipfs_pin_hash"`
		Mode                 string         `json:"mode"`
		Metadata             map[string]any `json:"metadata"`
		Root, Hash, IpfsHash link
		Meta                 map[string]any
		Type                 any
		Pin                  json.RawMessage
	}{Entry: e}
	e.Origins, e.UserAllocations = slices.Clone(e.Origins), slices.Clone(e.UserAllocations)
	if err := json.Unmarshal(raw, &o); err != nil {
		return err
	}
	e.Cid = string(cmp.Or(o.Cid, o.PinHash, o.IpfsHash, o.Root, o.Hash))
	if e.Cid == "" && o.Pin != nil {
		return e.decode(o.Pin)
	}
	if o.PinHash != "" { // Pinata
		name, _ := o.Metadata["name"].(string)
		e.Name = cmp.Or(name, e.Name)
		o.Metadata, _ = o.Metadata["keyvalues"].(map[string]any)
	}
	e.AddMetadata(o.Metadata)
	e.AddMetadata(o.Meta)
	e.Shard = o.Type == api.ShardType.String() || o.Type == api.ClusterDAGType.String()
	switch {
	case o.Type == api.MetaType.String(): // the root of shards
		e.Mode = api.PinModeRecursive
	case o.Mode == "recursive", o.Mode == "direct":
		e.Mode = api.PinModeFromString(o.Mode)
	case o.Mode != "":
		return fmt.Errorf("the mode %q is neither recursive nor direct", o.Mode)
	}
	return nil
}

// AddMetadata adds decoded JSON values. Those that are not strings become their JSON.
func (e *Entry) AddMetadata(more map[string]any) {
	if len(more) == 0 {
		return
	}
	e.Metadata = maps.Collect(maps.All(e.Metadata)) // the defaults are shared
	for key, value := range more {
		text, ok := value.(string)
		if !ok {
			raw, _ := json.Marshal(value) // it came from JSON
			text = string(raw)
		}
		e.Metadata[key] = text
	}
}

// table has the separator and the columns of a CSV file; -1: none.
type table struct {
	comma     rune
	cid, name int
}

// header returns nil unless a line names a column of CIDs.
func header(line string) *table {
	plain := strings.NewReplacer("_", "", " ", "")
	for _, comma := range ",;\t" {
		t := &table{comma: comma}
		cells, _ := t.cells(plain.Replace(strings.ToLower(line))) // then it is no header
		column := func(names ...string) int {
			for _, name := range names {
				if i := slices.Index(cells, name); i >= 0 {
					return i
				}
			}
			return -1
		}
		t.cid = column("cid", "ipfspinhash", "ipfshash", "rootcid", "root", "hash")
		if t.name = column("name", "filename", "title"); t.cid >= 0 {
			return t
		}
	}
	return nil
}

func (t *table) cells(line string) ([]string, error) {
	r := csv.NewReader(strings.NewReader(line))
	r.Comma, r.TrimLeadingSpace = t.comma, t.comma != '\t'
	cells, err := r.Read()
	if parse, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, parse.Err // its line number is always 1
	}
	return cells, err
}

func (t *table) read(e *Entry, line string) error {
	cells, err := t.cells(line)
	if t.cid < len(cells) {
		e.Cid = strings.TrimSpace(cells[t.cid])
	}
	if 0 <= t.name && t.name < len(cells) {
		e.Name = cmp.Or(cells[t.name], e.Name)
	}
	return err
}
