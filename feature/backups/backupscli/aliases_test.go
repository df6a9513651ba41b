package backupscli

import (
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

func TestImportAdoptsOtherLists(t *testing.T) {
	for text, want := range map[string]bool{
		"cid,name\nbafkqaalb,x": true,
		`{"cid":"bafkqaalb"}`:   true,
		`{"underlay_backup":2}`: false,
		`{"cid":"bafkqaalb","type":"pin","max_depth":-1,"replication_factor_min":-1,` +
			`"replication_factor_max":-1}`: false,
	} {
		dir := testkit.TempTree(t, map[string]string{"list": text})
		if got := !isStateFile(filepath.Join(dir, "list")); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}
