package pinlist

import (
	"cmp"
	"encoding/csv"
	"errors"
	"slices"
	"strings"
)

// table has the separator and the columns of a CSV file; -1: none.
type table struct {
	comma     rune
	cid, name int
	width     int
}

// header returns nil unless a line names a column of CIDs.
func header(line string) *table {
	plain := strings.NewReplacer("_", "", " ", "")
	for _, comma := range ",;\t" {
		t := &table{comma: comma}
		cells, _ := t.cells(plain.Replace(strings.ToLower(line))) // an invalid line is not a header
		column := func(names ...string) int {
			for _, name := range names {
				if i := slices.Index(cells, name); i >= 0 {
					return i
				}
			}
			return -1
		}
		t.width = len(cells)
		t.cid = column("cid", "ipfscid", "ipfspinhash", "ipfshash", "rootcid", "root", "hash")
		t.name = column("name", "filename", "title")
		if t.cid >= 0 {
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

// isRow reports whether a line is a valid row with a CID.
func (t *table) isRow(line string) bool {
	cells, _ := t.cells(line) // an invalid row has no cells
	return t.cid < len(cells) && isCID(cells[t.cid])
}

// rowBytes bounds a multi-line row.
const rowBytes = 16 << 10

// continues reports whether the next line belongs to a quoted cell of a row. A forgotten quote must
// not swallow the following rows.
func (t *table) continues(row, next string) bool {
	if strings.Count(row, `"`)%2 == 0 || len(row) > rowBytes {
		return false
	}
	_, err := t.cells(row + `"`)
	return err == nil && !t.isRow(next)
}

func (t *table) read(e *Entry, line string) error {
	cells, err := t.cells(line)
	if len(cells) > t.width && (t.cid > 0 || t.name >= 0) &&
		strings.TrimSpace(strings.Join(cells[t.width:], "")) != "" {
		return errors.New("the row has more cells than the header; put a name with a separator in quotes")
	}
	if t.cid < len(cells) {
		e.Cid = strings.TrimSpace(cells[t.cid])
	}
	if 0 <= t.name && t.name < len(cells) {
		e.Name = cmp.Or(cells[t.name], e.Name)
	}
	return err
}
