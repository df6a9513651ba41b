package parse_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/test/fuzztest"
)

func TestPinLine(t *testing.T) {
	digits := strings.Repeat("2", parse.MaxID)
	id := `"z` + digits + `"`
	for name, c := range map[string]struct {
		line string
		want error
	}{
		"long name":       {`{"name":` + id + `,"cid":"z2"}`, nil},
		"long metadata":   {`{"metadata":{"a":` + id + `},"allocations":[],"max_depth":-1}`, nil},
		"long URL":        {`{"cid":"https://example.org/ipfs/z2?a=` + digits + `"}`, nil},
		"CID":             {`{"cid":` + id + `}`, parse.ErrTooLong},
		"link":            {`{"name":"a","cid":{"/":` + id + `}}`, parse.ErrTooLong},
		"list":            {`{"origins":["a",` + id + `]}`, parse.ErrTooLong},
		"escaped prefix":  {`{"cid":"\u007a` + digits + `"}`, parse.ErrTooLong},
		"repeated field":  {`{"cid":` + id + `,"cid":"z2"}`, parse.ErrTooLong},
		"byte order mark": {"\ufeff" + `{"cid":` + id + `}`, parse.ErrTooLong},
		"nesting":         {strings.Repeat("[", parse.MaxDepth+1), parse.ErrTooDeep},
	} {
		if err := parse.CheckPinLine([]byte(c.line)); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}

func FuzzPinLine(f *testing.F) {
	fuzztest.Add(f, `{"name":"a","cid":{"/":"z2"},"origins":[1,null]}`)
	f.Fuzz(func(t *testing.T, line string) {
		// The spaces make the line long enough to be decoded.
		err := parse.CheckPinLine([]byte(line + strings.Repeat(" ", parse.MaxID+1)))
		if len(line) <= parse.MaxID && errors.Is(err, parse.ErrTooLong) {
			t.Errorf("a short line was refused: %v", err)
		}
	})
}
