package cli

import (
	"fmt"
	"io"
	"os"

	"github.com/underlay/underlay/internal/disk"
)

// CheckReplaceable returns an error if a download must not overwrite a path. A file may be
// overwritten only if it is empty, or if the callback isKind recognizes its content. The argument
// kind names the expected file type in the error.
func CheckReplaceable(path, kind string, isKind func(io.Reader) bool) error {
	info, err := os.Lstat(path)
	if path == "-" || err != nil || info.Mode().IsRegular() && info.Size() == 0 {
		return nil // there is nothing to protect; Download reports an unusable path itself
	}
	info, err = os.Stat(path)
	if err == nil && info.Mode().IsRegular() {
		file, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("check the file before replacing it: %w", err)
		}
		defer file.Close()
		if isKind(file) {
			return nil
		}
	}
	return Usagef("%s exists and is not a %s; remove it, or choose another name", path, kind)
}

// Download copies a body to a file that only the user can read, or to standard output for the path
// "-". The function check validates the body during the copy. A failure leaves an existing file
// unchanged.
func (s *Session) Download(body io.ReadCloser, path string, check func(io.Reader) error) error {
	defer body.Close()
	write := func(w io.Writer) error {
		if err := check(io.TeeReader(body, w)); err != nil {
			return err
		}
		_, err := io.Copy(w, body)
		return err
	}
	if path == "-" {
		return write(s.out)
	}
	return disk.CreateForUser(path, write)
}
