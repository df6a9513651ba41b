package sites

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	unixfs "github.com/ipfs/boxo/ipld/unixfs/io"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file finds the links of a website that do not work at some or all of its addresses.

// inspectPaths warns if a website needs its own host name, or the gateway's path.
func (s *Sites) inspectPaths(ctx context.Context, folder unixfs.Directory,
	home homePage) []keys.SiteWarning {
	if home.gateway != "" {
		return []keys.SiteWarning{{File: homeFile, Kind: api.WarnGatewayPaths,
			Text: fmt.Sprintf("paths such as %.100s do not work on the website's own host name; build "+
				"it for the path /", home.gateway)}}
	}
	file, path := homeFile, home.absolute
	if path == "" {
		text, _ := s.readFile(ctx, folder, errorFile, maxHomeBytes) // most websites have none
		file, path = errorFile, parseHomePage(text).loadsAbsolute
	}
	if path == "" {
		return nil
	}
	return []keys.SiteWarning{{File: file, Kind: api.WarnAbsolutePaths,
		Text: fmt.Sprintf("paths such as %.100s work only if the website has its own host name", path)}}
}

// inspectHosts warns if the home page loads one of the website's files from a placeholder host.
func (s *Sites) inspectHosts(ctx context.Context, folder unixfs.Directory,
	home homePage) []keys.SiteWarning {
	for _, link := range home.placeholders {
		if u, err := url.Parse(link); err == nil && s.hasFile(ctx, folder, u.Path) {
			return []keys.SiteWarning{{File: homeFile, Kind: api.WarnPlaceholderHost,
				Text: fmt.Sprintf("it loads %.100s from another host, although the website has that "+
					"file; build it with its real address or with /, as in hugo --baseURL=/", link)}}
		}
	}
	return nil
}

// hasFile reports whether a folder certainly has a file at a path.
func (s *Sites) hasFile(ctx context.Context, folder unixfs.Directory, path string) bool {
	name, rest, nested := strings.Cut(strings.TrimLeft(path, "/"), "/")
	node, err := folder.Find(ctx, name)
	if err != nil {
		return false
	}
	below, err := unixfs.NewDirectoryFromNode(s.o.DAG, node)
	if isFolder := err == nil; !isFolder || !nested {
		return !isFolder && !nested
	}
	return s.hasFile(ctx, below, rest)
}
