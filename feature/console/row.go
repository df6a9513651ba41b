package console

import (
	"cmp"
	"context"
	"net/url"
	"path"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
)

// row describes a file or folder, in a list or on its own page.
type row struct {
	Name, CID, Size, Kind, Picture string
	// Page is the URL of the entry's console page, and In the display path of its folder.
	Page, In       string
	Open, Download string // the URLs that open and download the entry; Open may be empty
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
		d.Open, d.Download = c.linksOfEntry(at, file, d.Folder())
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
