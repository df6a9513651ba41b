package ipfs

import (
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

func TestCheckOwnRepo(t *testing.T) {
	type files = map[string]string
	for name, c := range map[string]struct {
		files files
		own   bool
	}{
		"prepared":              {files{"swarm.key": "", "packs/lost+found": ""}, true},
		"kubo":                  {files{"config": "{}", specFile: `{"type":"levelds"}`}, false},
		"kubo with Pebble":      {files{"config": "{}", specFile: firstSpec}, false},
		"kubo without a config": {files{specFile: firstSpec}, false},
		"0.1":                   {files{specFile: firstSpec, "underlay-blocks/1": ""}, true},
		"custom":                {files{specFile: firstSpec, "underlay-pins/LOCK": ""}, true},
		"custom, without pins":  {files{specFile: firstSpec, "spare.0": ""}, true},
		"without its folders":   {files{specFile: `{"type":"underlay-packs"}`}, true},
	} {
		if err := CheckOwnRepo(testkit.TempTree(t, c.files)); (err == nil) != c.own {
			t.Errorf("%s: %v", name, err)
		}
	}
}
