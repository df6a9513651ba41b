package console

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// row describes a file or folder, in a list or on its own page.
type row struct {
	Name, CID, Size, Kind, Picture string
	// Page is the URL of the entry's console page, and In the display path of its folder.
	Page, In       string
	Open, Download string // the URLs that open and download the entry
}

// Folder reports whether the row is a folder or a website.
func (r row) Folder() bool { return isFolder(r.Kind) }

// contentReader describes files and folders for pages. It reads only content that the cluster has,
// and is safe for concurrent use.
type contentReader struct {
	contents ContentsFunc
	commands commandRunner
	listings listingCache
}

// describe returns the kinds and sizes of content by CID, as far as they are known.
func (cr *contentReader) describe(ctx context.Context, texts ...string) map[string]ContentInfo {
	var cids []clusterapi.Cid
	for _, text := range texts {
		if cid, err := clusterapi.DecodeCid(text); err == nil {
			cids = append(cids, cid)
		}
	}
	known := make(map[string]ContentInfo)
	for cid, about := range cr.contents(ctx, cids) {
		known[cid.String()] = about
	}
	return known
}

// rows converts files and folders to rows. For an entry of a published name, the link that opens it
// always points to the name's current version.
func (cr *contentReader) rows(c *call, all ...treeEntry) []row {
	known := cr.describe(c.ctx, hashes(all)...)
	rows := make([]row, len(all))
	for i, at := range all {
		about := known[at.Hash]
		file := at.Hash
		if at.isFolder() && about.Kind != "website" {
			about.Kind = "folder"
		}
		d := row{Name: at.Name, CID: at.Hash}
		if at.path != "" {
			d.Name = at.tree.nameAt(at.path)
			d.Page = at.tree.page(at.path)
			d.In = at.tree.Title + strings.TrimSuffix(path.Dir(at.path), "/")
			file = cmp.Or(at.Name, d.Name)
		}
		d.Kind = kindOf(file, about.Kind)
		d.Size = sizeOf(about)
		if hasPicture(file, about) {
			d.Picture = pinsRoot + "/" + at.Hash + "/picture"
		}
		d.Open, d.Download = c.links(at.Hash, file, d.Folder())
		if n := at.tree.name; n != nil {
			d.Open = c.addressOf(*n)
			if at.path != "/" {
				d.Open = strings.TrimSuffix(d.Open, "/") + (&url.URL{Path: at.path}).EscapedPath()
			}
		}
		rows[i] = d
	}
	return rows
}

// Gateway says which gateway the console's links to content point to.
type Gateway struct {
	URL  string // the URL of the cluster's public gateway; if empty, links use this peer's gateway
	Port string // the port of this peer's gateway; links combine it with the console's host name
}

// links returns the gateway URLs that open and download a CID. The browser saves the download under
// the given name.
func (c *call) links(cid, name string, folder bool) (open, download string) {
	at := c.Gateway() + "/ipfs/" + url.PathEscape(cid)
	if folder {
		return at + "/", withQuery(at+"/", url.Values{"download": {"zip"}, "filename": {name + ".zip"}})
	}
	if name != "" {
		at = withQuery(at, url.Values{"filename": {name}})
	}
	return at, withQuery(at, url.Values{"download": {"true"}})
}

// Gateway returns the URL of the gateway.
func (c *call) Gateway() string {
	host := (&url.URL{Host: c.r.Host}).Hostname()
	return cmp.Or(c.gateway.URL, "http://"+net.JoinHostPort(host, c.gateway.Port))
}

// maxImage is the size of the largest image that the console makes a thumbnail of.
const maxImage = 24 << 20

// kindOf returns the kind of some content, such as "image", which selects its icon. The argument
// root is the coarser kind from ContentInfo; kindOf refines "file" by the extension of the file
// name.
func kindOf(name, root string) string {
	if root != "file" {
		return root
	}
	ext := strings.ToLower(path.Ext(name))
	for kind, extensions := range map[string]string{
		"image":   ".jpg.jpeg.png.gif.webp.svg.avif.heic.bmp.tif.tiff.",
		"video":   ".mp4.mov.mkv.webm.avi.m4v.",
		"audio":   ".mp3.flac.wav.ogg.m4a.opus.",
		"text":    ".txt.md.html.htm.pdf.doc.docx.odt.tex.log.rst.",
		"table":   ".csv.tsv.parquet.json.jsonl.xml.xls.xlsx.ods.sqlite.db.arrow.",
		"archive": ".zip.tar.gz.tgz.xz.bz2.zst.7z.car.iso.deb.rpm.",
	} {
		if ext != "" && strings.Contains(extensions, ext+".") {
			return kind
		}
	}
	return root
}

func isFolder(kind string) bool { return kind == "folder" || kind == "website" }

// sizeOf returns the size of content in words. It is empty if the root block does not record it.
func sizeOf(about ContentInfo) string {
	if about.Kind == "" || about.Kind == "data" {
		return ""
	}
	return human.Size(about.Bytes)
}

// hasPicture reports whether the console can decode a file as an image.
func hasPicture(name string, about ContentInfo) bool {
	return about.Kind == "file" && about.Bytes <= maxImage &&
		slices.Contains([]string{".jpg", ".jpeg", ".png", ".gif"}, strings.ToLower(path.Ext(name)))
}

// addressOf returns the link to a name for the user's browser.
func (c *call) addressOf(n api.Name) string {
	return cmp.Or(c.ifLocal(n.LocalURL), n.Address(c.Gateway()))
}

// AddressOfVersion returns the link to one version of a name for the user's browser.
func (c *call) AddressOfVersion(v api.Version) string {
	return cmp.Or(c.ifLocal(v.LocalURL), v.Address(c.Gateway()))
}

// ifLocal returns its argument, a localhost URL, if the browser has reached the console through
// localhost or a loopback address. Otherwise it returns "".
func (c *call) ifLocal(local string) string {
	host := (&url.URL{Host: c.r.Host}).Hostname()
	if addr, _ := netip.ParseAddr(host); host != "localhost" && !addr.IsLoopback() {
		return ""
	}
	return local
}
