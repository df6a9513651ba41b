package textfile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/textfile"
)

func TestRead(t *testing.T) {
	for name, c := range map[string]struct{ saved, want, problem string }{
		"plain":                   {"a: ü\n", "a: ü\n", ""},
		"empty":                   {"", "", ""},
		"UTF-8 with a mark":       {"\xef\xbb\xbfa: ü\r\n", "a: ü\r\n", ""},
		"two such files, joined":  {"\xef\xbb\xbfa\n\xef\xbb\xbfb\n", "a\nb\n", ""},
		"UTF-16, little endian":   {"\xff\xfea\x00\xfc\x00\n\x00", "aü\n", ""},
		"UTF-16, big endian":      {"\xfe\xff\x00a\x00\xfc\x00\n", "aü\n", ""},
		"UTF-16 with half a unit": {"\xff\xfea\x00\n", "a", ""},
		"UTF-16 with only a mark": {"\xff\xfe", "", ""},
		"Latin-1":                 {"a\nb: M\xfcller\n", "", "line 2 is not in UTF-8"},
	} {
		file := filepath.Join(t.TempDir(), "text")
		if err := os.WriteFile(file, []byte(c.saved), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := textfile.Read(file)
		if string(got) != c.want || (err == nil) != (c.problem == "") {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		if err != nil && (!strings.Contains(err.Error(), c.problem) ||
			!strings.Contains(err.Error(), file)) {
			t.Errorf("%s: error %q; want the file and %q", name, err, c.problem)
		}
	}
}
