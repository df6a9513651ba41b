package backup

import (
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/parse"
)

func TestLimitsOfStockExports(t *testing.T) {
	word := "z" + strings.Repeat("2", parse.MaxID)
	const pin = `{"cid":"bafkqaaa","type":"pin","max_depth":-1,"replication_factor_min":-1,` +
		`"replication_factor_max":-1,`
	for line, want := range map[string]error{
		`{"cid":{"/":"` + word + `"}}`:                                 parse.ErrTooLong,
		pin + `"allocations":["` + word + `"]}`:                        parse.ErrTooLong,
		pin + `"x":` + strings.Repeat("[", 9000):                       parse.ErrTooDeep,
		pin + `"name":"` + word + `","metadata":{"k":"` + word + `"}}`: nil,
	} {
		if _, err := Read(strings.NewReader(line), Visitor{}); !errors.Is(err, want) {
			t.Errorf("%.150s: got %.200v, want %v", line, err, want)
		}
	}
}
