package bench

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const smallFileSize = 4 << 10

// contentShape describes one large file, or a folder of small ones.
type contentShape struct {
	mib     int
	files   int
	fanouts []int // the number of subfolders on each level
	sharded bool
}

func deepFolder(files int) contentShape {
	return contentShape{files: files, fanouts: []int{5, 5, 6}}
}

// randomContent is a file or folder in a temporary directory.
type randomContent struct {
	path    string
	files   map[string][]byte // of a folder, by their paths in it
	size    int64             // of all files
	sharded bool
}

func (s contentShape) generate(b *testing.B, scale float64) randomContent {
	c := randomContent{path: filepath.Join(memoryDir(b), "content"), sharded: s.sharded}
	if s.files == 0 {
		c.size = int64(scale * float64(s.mib<<20))
		testkit.WriteFile(b, c.path, testkit.RandomBytes(int(c.size)))
		return c
	}
	c.files = make(map[string][]byte)
	for i := range max(2, int(scale*float64(s.files))) {
		dir, rest := "", i
		for _, fanout := range s.fanouts {
			dir += fmt.Sprintf("d%d/", rest%fanout)
			rest /= fanout
		}
		c.files[fmt.Sprintf("%sfile-%06d", dir, i)] = testkit.RandomBytes(smallFileSize)
		c.size += smallFileSize
	}
	testkit.WriteTree(b, c.path, c.files)
	return c
}

// addTo adds the content to a side's first host without a pin, and returns the DAG's root and size.
func (c randomContent) addTo(b *testing.B, s *side) (root string, size int64) {
	args := []string{"--api", itest.Multiaddr(s.hosts[0].rpc), "add", "-Qr", "--pin=false", c.path}
	if c.sharded {
		args = append(args, "--max-directory-links=1")
	}
	root = strings.TrimSpace(itest.IPFS(b, args...))
	body, err := s.command(0, "files/stat", "arg=/ipfs/"+root)
	testkit.Must(b, err)
	var stat struct{ CumulativeSize int64 }
	testkit.Must(b, json.Unmarshal(body, &stat))
	return root, stat.CumulativeSize
}
