// Package pinlist reads lists of pins as people and services write them: a CID on each line, JSON
// lines, a JSON array, a saved JSON response, or a table with a header. Lines that begin with # are
// comments.
package pinlist

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/textfile"
)

// Entry is an item of a list. Its JSON is a line that Read understands.
type Entry struct {
	Number int   `json:"-"` // line number or array position, from 1
	Err    error `json:"-"` // the item cannot be read

	Cid string `json:"cid"` // as written
	api.PinOptions
	Timestamp   time.Time  `json:"timestamp,omitzero"`
	Allocations []string   `json:"allocations,omitempty"`
	CAR         string     `json:"car,omitempty"`       // path or URL of a file with the blocks
	CARBytes    int64      `json:"car_bytes,omitempty"` // its size, in the list of an export
	Published   *Published `json:"published,omitempty"`
	Shard       bool       `json:"-"` // a part of a sharded IPFS Cluster pin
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
	if start, _ := in.Peek(256); responseStart.Match(start) {
		return readResponses(in, defaults, f)
	}
	var columns *table
	blank := strings.NewReader(strings.Repeat("\n", skipped)) // keeps the line numbers
	lines := textfile.Lines(io.MultiReader(blank, in))
	begun := false // until set, a header may still follow a title
	for number, more := 1, lines.Scan(); more; number++ {
		text := lines.Text()
		line := strings.TrimSpace(text)
		more = lines.Scan()
		// The first cell of a row may begin like a comment.
		doubtful := isComment(line) && columns != nil && columns.cid > 0 && columns.isRow(text)
		if isComment(line) && !doubtful {
			continue
		}
		if !begun {
			if _, err := parse.Path(line); err == nil || line[0] == '{' {
				begun = true
			} else if columns = header(text); columns != nil {
				begun = true
				continue
			}
		}
		e := Entry{Number: number, PinOptions: defaults}
		switch {
		case doubtful:
			e.Err = errors.New("the row begins like a comment; put its first cell in quotes, or remove it")
		case columns != nil:
			for ; more && columns.continues(text, lines.Text()); more = lines.Scan() {
				text, number = text+"\n"+lines.Text(), number+1
			}
			e.Err = columns.read(&e, text)
		case line[0] == '{':
			e.Err = explain(e.decode([]byte(line)), []byte(text))
		default:
			e.Err = e.readPlain(line)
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

// responseStart matches a listing from Pinata, a pinning service, or `ipfs pin ls --enc=json`.
var responseStart = regexp.MustCompile(`^\s*{\s*("count"\s*:\s*\d+\s*,\s*)?"(rows|results|Keys)"`)

// readResponses reads such listings, one page after the other.
func readResponses(in io.Reader, defaults api.PinOptions, f func(Entry) error) error {
	number, total := 0, 0
	for pages := json.NewDecoder(in); pages.More(); {
		var page struct {
			Count         int
			Rows, Results []json.RawMessage
			Keys          map[string]json.RawMessage
		}
		if err := pages.Decode(&page); err != nil {
			return fmt.Errorf("read the JSON after item %d: %w", number, err)
		}
		total = max(total, page.Count)
		keys := slices.Sorted(maps.Keys(page.Keys))
		for i, raw := range slices.Concat(make([]json.RawMessage, len(keys)), page.Rows, page.Results) {
			number++
			e := Entry{Number: number, PinOptions: defaults}
			if i < len(keys) {
				e.Cid, raw = keys[i], page.Keys[keys[i]]
			}
			var kind struct{ Type string }
			if json.Unmarshal(raw, &kind) == nil && kind.Type == "indirect" { // its root is listed
				continue
			}
			e.Err = explain(e.decode(raw), raw)
			if err := f(e); err != nil {
				return err
			}
		}
	}
	if number < total {
		return fmt.Errorf("the list has only %d of %d pins; append its other pages", number, total)
	}
	return nil
}

// readPlain reads the location of a CAR file, a CID with an optional name, or a line of `ipfs add`
// or `ipfs pin ls --names`.
func (e *Entry) readPlain(line string) error {
	if f := strings.SplitN(line+" ", " ", 3); f[1] == "recursive" || f[1] == "direct" {
		e.Cid, e.Mode = f[0], api.PinModeFromString(f[1])
		e.Name = cmp.Or(strings.TrimSpace(f[2]), e.Name)
		return nil
	}
	line, _, _ = strings.Cut(strings.ReplaceAll(line, "\t#", " #"), " #")
	e.Cid = strings.TrimSpace(line)
	words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t,;", r) })
	named := len(words) > 1 && isCID(words[0])
	if file, _, _ := strings.Cut(e.Cid, "?"); IsCAR(file) && !named {
		e.Cid, e.CAR = "", e.Cid
		return nil
	}
	if len(words) < 2 || words[0] == "added" || words[1] == "indirect" {
		return nil
	}
	switch cids := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !isCID(w) }); {
	case len(cids) == len(words) && len(slices.Compact(cids)) > 1:
		return errors.New("the line has several CIDs; put each on its own line")
	case len(cids) > 0 && !isCID(e.Cid):
		return errors.New("a table needs a header that calls one column cid, such as cid,name")
	case named:
		_, rest, _ := strings.Cut(e.Cid, words[0])
		if name := nameColumn.FindStringSubmatch(rest); name != nil && name[1] != "-" {
			e.Name = cmp.Or(e.Name, name[1])
		}
	}
	return nil
}

// nameColumn finds the name after a CID. Listings have further columns after it.
var nameColumn = regexp.MustCompile(`^[,;]?\s+\|?\s*(.*?)(?:\t|  | ?\| |$)`)

func isCID(text string) bool {
	_, err := parse.CID(text)
	return err == nil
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

// decode reads an object from IPFS Cluster, the pinning service API, or a provider's listing.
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
	e.Cid = string(cmp.Or(o.Cid, o.PinHash, o.IpfsHash, o.Root, o.Hash, link(e.Cid)))
	if e.Cid == "" && o.Pin != nil {
		return e.decode(o.Pin)
	}
	if e.Cid == "" && e.CAR == "" {
		return errors.New("the object has no field cid")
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
	case o.Type == "direct": // kubo
		e.Mode = api.PinModeDirect
	}
	return nil
}

// AddMetadata adds decoded JSON values. Non-string values are stored as JSON.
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
