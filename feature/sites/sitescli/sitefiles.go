package sitescli

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/gateway/website"
)

// maxLinkedEntries bounds the files and folders that are reached through symbolic links to folders.
// Even without a loop, a few such links can multiply a small folder.
const maxLinkedEntries = 1_000_000

// siteEntry is a file or folder to publish.
type siteEntry struct {
	name    string
	path    string // the local path, with symbolic links resolved
	folder  bool
	entries []siteEntry
}

// siteFiles is a file or folder as publish uploads it: hidden files are omitted by default, and
// symbolic links are replaced by their targets.
type siteFiles struct {
	root       siteEntry
	withHidden bool
	size       uint64   // the total size of all files
	hidden     []string // the paths of the hidden entries that were left out
	skipped    []string // the paths of other entries that were left out, each with the reason
	linked     int      // the number of entries reached through symbolic links
}

// scanSite lists a regular file or a folder.
func scanSite(at string, withHidden bool) (*siteFiles, error) {
	abs, err := filepath.Abs(at) // an absolute path gives "." a real base name
	if err != nil {
		return nil, err
	}
	resolved, err := filepath.EvalSymlinks(abs)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(resolved)
	if err != nil {
		return nil, err
	}
	site := &siteFiles{withHidden: withHidden,
		root: siteEntry{name: filepath.Base(abs), path: resolved, folder: info.IsDir()}}
	if !info.IsDir() {
		site.size = uint64(info.Size())
		return site, nil
	}
	site.root.entries, err = site.list("", []string{resolved})
	return site, err
}

// list returns the entries of the folder at a path of the website. The argument within lists the
// resolved local paths of the folder's parents, followed by the folder's own.
func (s *siteFiles) list(at string, within []string) (entries []siteEntry, err error) {
	folder := within[len(within)-1]
	found, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	if folder != filepath.Join(s.root.path, filepath.FromSlash(at)) {
		if s.linked += len(found); s.linked > maxLinkedEntries {
			return nil, fmt.Errorf("symbolic links such as %s add more than %d files; remove some",
				cli.Printable(at), maxLinkedEntries)
		}
	}
	for _, f := range found {
		e := siteEntry{name: f.Name(), path: filepath.Join(folder, f.Name())}
		published := path.Join(at, e.name)
		if !s.withHidden && website.IsHidden(published) {
			s.hidden = append(s.hidden, published)
			continue
		}
		reason, err := s.resolve(&e, f, within)
		if err != nil {
			return nil, err
		}
		if reason != "" {
			s.skipped = append(s.skipped, published+": "+reason)
			continue
		}
		if e.folder {
			if e.entries, err = s.list(published, append(within, e.path)); err != nil {
				return nil, err
			}
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// resolve follows an entry's symbolic link, if any, and finds out whether the entry is a folder. It
// returns the reason for leaving the entry out, or "".
func (s *siteFiles) resolve(e *siteEntry, f fs.DirEntry, within []string) (string, error) {
	if f.Type()&fs.ModeSymlink != 0 {
		target, err := filepath.EvalSymlinks(e.path)
		if err != nil {
			return "the link leads nowhere", nil
		}
		inside, err := filepath.Rel(s.root.path, target)
		switch {
		case err != nil || !filepath.IsLocal(inside):
			return "the link leads out of the folder; replace it with a copy to publish it", nil
		case inside != "." && !s.withHidden && website.IsHidden(filepath.ToSlash(inside)):
			return "the link leads to the hidden " + inside, nil
		}
		e.path = target
	}
	info, err := os.Lstat(e.path)
	switch {
	case err != nil:
		return "", err
	case slices.Contains(within, e.path):
		return "a link makes this folder contain itself", nil
	case info.IsDir():
		e.folder = true
	case info.Mode().IsRegular():
		s.size += uint64(info.Size())
	default:
		return "it is neither a file nor a folder", nil
	}
	return "", nil
}

// report lists the omitted entries.
func (s *siteFiles) report(to *cli.Session) {
	const few = 10
	if len(s.hidden) > 0 {
		names := strings.Join(s.hidden[:min(len(s.hidden), few)], ", ")
		if len(s.hidden) > few {
			names += fmt.Sprintf(" and %d more", len(s.hidden)-few)
		}
		to.Note("left out hidden files: %s", cli.Printable(names))
	}
	for _, text := range s.skipped[:min(len(s.skipped), few)] {
		to.Warn("warning: left out %s", cli.Printable(text))
	}
	if len(s.skipped) > few {
		to.Warn("warning: left out %d more links or special files", len(s.skipped)-few)
	}
}

// content returns the site's files as input for an adder. The result can be read only once.
func (s *siteFiles) content() files.Directory {
	return files.NewSliceDirectory([]files.DirEntry{s.root.open()})
}

// filtered returns the entry with only the wanted files, and reports whether any are left. The
// paths passed to wanted begin with the name of the entry.
func (e siteEntry) filtered(parent string, wanted func(path string) bool) (_ siteEntry, left bool) {
	at, all := path.Join(parent, e.name), e.entries
	if !e.folder {
		return e, wanted(at)
	}
	e.entries = nil
	for _, below := range all {
		if below, left := below.filtered(at, wanted); left {
			e.entries = append(e.entries, below)
		}
	}
	return e, len(e.entries) > 0
}

func (e siteEntry) open() files.DirEntry {
	if !e.folder {
		return files.FileEntry(e.name, files.NewReaderFile(&lazyFile{path: e.path}))
	}
	entries := make([]files.DirEntry, len(e.entries))
	for i, below := range e.entries {
		entries[i] = below.open()
	}
	return files.FileEntry(e.name, files.NewSliceDirectory(entries))
}

// lazyFile opens a file for the first read, so that a large folder needs one descriptor at a time.
type lazyFile struct {
	path string
	file io.ReadCloser
}

// Read implements io.Reader.
func (f *lazyFile) Read(p []byte) (int, error) {
	if f.file == nil {
		file, err := os.Open(f.path)
		if err != nil {
			return 0, err
		}
		f.file = file
	}
	return f.file.Read(p)
}

// Close implements io.Closer.
func (f *lazyFile) Close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}
