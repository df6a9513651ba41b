package runfile

import (
	"encoding/json"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

// FuzzParse checks that a file is only accepted with an API, and survives being written again.
func FuzzParse(f *testing.F) {
	fuzztest.Add(f, []byte(`{"name":"one","data_dir":"/1","api":"http://127.0.0.1:1","pid":1,"cluster":"c"}`))
	fuzztest.Add(f, []byte(`{"api":1}`))
	fuzztest.Add(f, []byte(`null`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		p, ok := parse(raw)
		if !ok {
			return
		}
		again, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		if twice, ok := parse(again); !ok || twice != p || p.API == "" {
			t.Errorf("%+v became %+v, %v", p, twice, ok)
		}
	})
}
