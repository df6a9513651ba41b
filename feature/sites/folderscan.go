package sites

import (
	"context"
	"errors"
	"path"
	"strings"

	unixfs "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// maxScanned bounds the files and folders that a scan looks at.
const maxScanned = 2000

var errStopScan = errors.New("the survey has seen enough")

// folderScan has the home page and the file paths of a folder.
type folderScan struct {
	home     homePage           // zero if there is none
	files    map[string]cid.Cid // by path; those near the root come first if not all fit
	complete bool
}

// scanFolder lists a folder, as far as time and maxScanned allow. A brief scan ends as soon as it
// can tell that the folder is neither empty nor a single-page app.
func (s *Sites) scanFolder(ctx context.Context, root unixfs.Directory, brief bool) folderScan {
	found := folderScan{home: s.homeOf(ctx, root), files: make(map[string]cid.Cid)}
	type folder struct {
		unixfs.Directory
		path string
	}
	seen := 0
	for queue := []folder{{root, ""}}; len(queue) > 0; queue = queue[1:] {
		err := queue[0].ForEachLink(ctx, func(link *ipld.Link) error {
			if seen++; seen > maxScanned {
				return errStopScan
			}
			at := path.Join(queue[0].path, link.Name)
			below, err := s.folderAt(ctx, link.Cid)
			if err != nil {
				return err
			}
			if below != nil {
				queue = append(queue, folder{below, at})
				return nil
			}
			found.files[at] = link.Cid
			if brief && (!found.home.isShell() || isPage(at)) {
				return errStopScan
			}
			return nil
		})
		if err != nil {
			return found
		}
	}
	found.complete = true
	return found
}

// homeOf returns the home page of a folder, which is zero if there is none.
func (s *Sites) homeOf(ctx context.Context, root unixfs.Directory) homePage {
	text, err := s.readFile(ctx, root, homeFile, maxHomeBytes)
	if err != nil {
		return homePage{}
	}
	return parseHomePage(text)
}

// folderAt returns the folder with a CID, or nil for other content.
func (s *Sites) folderAt(ctx context.Context, c cid.Cid) (unixfs.Directory, error) {
	if c.Type() != cid.DagProtobuf {
		return nil, nil
	}
	node, err := s.o.DAG.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	folder, err := unixfs.NewDirectoryFromNode(s.o.DAG, node)
	if err != nil {
		return nil, nil // it is not a folder
	}
	return folder, nil
}

// isPage reports whether a path is an HTML file, except for the home page and the error page.
func isPage(at string) bool {
	return strings.HasSuffix(at, ".html") && at != homeFile && at != errorFile
}

// pages returns the paths of the pages.
func (s folderScan) pages() (paths []string) {
	for at := range s.files {
		if isPage(at) {
			paths = append(paths, at)
		}
	}
	return paths
}

// isApp reports whether the only page is a home page that a script fills.
func (s folderScan) isApp() bool { return s.home.isShell() && len(s.pages()) == 0 }
