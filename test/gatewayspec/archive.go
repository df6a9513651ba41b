package gatewayspec

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
)

// archive expects a TAR with at least these files. The text of a symbolic link is "-> " and its
// target.
func archive(want map[string]string) expect {
	return func(a *response) error {
		got := make(map[string]string)
		r := tar.NewReader(bytes.NewReader(a.body))
		for {
			h, err := r.Next()
			if err == io.EOF {
				break
			}
			if err != nil {
				return fmt.Errorf("read the archive: %w", err)
			}
			content, err := io.ReadAll(r)
			if err != nil {
				return fmt.Errorf("read %s: %w", h.Name, err)
			}
			if got[h.Name] = string(content); h.Typeflag == tar.TypeSymlink {
				got[h.Name] = "-> " + h.Linkname
			}
		}
		for name, content := range want {
			if have, ok := got[name]; !ok || have != content {
				return fmt.Errorf("archive of %d files: got %.40q for %s, want %.40q", len(got), have, name,
					content)
			}
		}
		return nil
	}
}
