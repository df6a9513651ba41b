package console

import (
	"cmp"
	"context"
	"net/url"
	"path"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/proxy/contents"
)

// row describes a file or folder, in a list or on its own page.
type row struct {
	Name, CID, Size, Kind, Picture string
	Page, In                       string // its page in the console, and the folder that it is in
	Open, Download                 string // on the gateway
}

// Folder reports whether the row has entries.
func (r row) Folder() bool { return isFolder(r.Kind) }

// look returns the kinds and sizes of content by CID, as far as they are known.
func (c *Console) look(ctx context.Context, texts ...string) map[string]contents.About {
	var cids []api.Cid
	for _, text := range texts {
		if cid, err := api.DecodeCid(text); err == nil {
			cids = append(cids, cid)
		}
	}
	known := make(map[string]contents.About)
	for cid, about := range c.o.Contents(ctx, cids) {
		known[cid.String()] = about
	}
	return known
}

// rows describes entries. Links to the entries of a name always point to its current version.
func (c *call) rows(all ...located) []row {
	known, rows := c.look(c.ctx, hashes(all)...), make([]row, len(all))
	for i, at := range all {
		about, file := known[at.Hash], at.Hash
		if at.isFolder() && about.Kind != "website" {
			about.Kind = "folder"
		}
		d := row{Name: at.Name, CID: at.Hash}
		if at.path != "" {
			d.Name, d.Page = at.place.called(at.path), at.place.page(at.path)
			d.In = at.place.Title + strings.TrimSuffix(path.Dir(at.path), "/")
			file = cmp.Or(at.Name, d.Name)
		}
		d.Kind, d.Size = kindOf(file, about.Kind), sizeOf(about)
		if hasPicture(file, about) {
			d.Picture = pinsRoot + "/" + at.Hash + "/picture"
		}
		d.Open, d.Download = c.links(at.Hash, file, d.Folder())
		if n := at.place.name; n != nil {
			if d.Open = n.Address(c.Gateway()); at.path != "/" {
				d.Open = strings.TrimSuffix(d.Open, "/") + (&url.URL{Path: at.path}).EscapedPath()
			}
		}
		rows[i] = d
	}
	return rows
}
