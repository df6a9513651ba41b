package console

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
)

// row describes a file or folder, in a list or on its own page.
type row struct {
	Name, CID, Size, Kind, Picture string
	Page, In                       string // its page in the console, and the folder that it is in
	Open, Download                 string // on the gateway
}

// Folder reports whether the row has entries.
func (r row) Folder() bool { return isFolder(r.Kind) }

// contentReader describes files and folders for pages. It reads only content that the cluster has,
// and is safe for concurrent use.
type contentReader struct {
	contents ContentsFunc
	commands commandRunner
	listings listings
}

// describe returns the kinds and sizes of content by CID, as far as they are known.
func (cr *contentReader) describe(ctx context.Context, texts ...string) map[string]ContentInfo {
	var cids []api.Cid
	for _, text := range texts {
		if cid, err := api.DecodeCid(text); err == nil {
			cids = append(cids, cid)
		}
	}
	known := make(map[string]ContentInfo)
	for cid, about := range cr.contents(ctx, cids) {
		known[cid.String()] = about
	}
	return known
}

// rows describes entries. Links to the entries of a name always point to its current version.
func (cr *contentReader) rows(c *call, all ...placedEntry) []row {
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
			d.Name = at.place.nameAt(at.path)
			d.Page = at.place.page(at.path)
			d.In = at.place.Title + strings.TrimSuffix(path.Dir(at.path), "/")
			file = cmp.Or(at.Name, d.Name)
		}
		d.Kind = kindOf(file, about.Kind)
		d.Size = sizeOf(about)
		if hasPicture(file, about) {
			d.Picture = pinsRoot + "/" + at.Hash + "/picture"
		}
		d.Open, d.Download = c.links(at.Hash, file, d.Folder())
		if n := at.place.name; n != nil {
			d.Open = c.addressOf(*n)
			if at.path != "/" {
				d.Open = strings.TrimSuffix(d.Open, "/") + (&url.URL{Path: at.path}).EscapedPath()
			}
		}
		rows[i] = d
	}
	return rows
}

// Gateway is the target of links to content.
type Gateway struct {
	URL  string // of the cluster's public gateway; empty: use this peer's own
	Port string // of this peer's gateway; used with the console's host name
}

// links returns the links that open and download a CID. The browser saves it under name.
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

// kindOf returns the kind of some content, which selects its icon. For a file the extension of the
// name decides. root is the kind of the root block.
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
