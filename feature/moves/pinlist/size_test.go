package pinlist

import (
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

func TestSizeIsOnlyAHint(t *testing.T) {
	for list, want := range map[string]uint64{
		`{"cid":"@","size":7}`:                    7,
		`{"cid":"@","PinSize":"7"}`:               7,
		`{"cid":"@","dagSize":9,"size":7}`:        9,
		"cid,size,size\n@,7.0,big":                7,
		"- cid: @\n  size: 7":                     7,
		`{"cid":"@","size":-1}`:                   0,
		`{"cid":"@","size":{"a":1}}`:              0,
		`{"cid":"@","size":99999999999999999999}`: 0,
		`{"cid":"@","files":7}`:                   0,
	} {
		var got Entry
		err := Read(strings.NewReader(strings.ReplaceAll(list, "@", "bafkqaalb")),
			clusterapi.PinOptions{}, func(e Entry) error { got = e; return e.Err })
		if err != nil || got.Cid == "" || got.Size != want {
			t.Errorf("%s: size %d, %v; want %d", list, got.Size, err, want)
		}
	}
}
