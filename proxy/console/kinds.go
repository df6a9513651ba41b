package console

import (
	"path"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/contents"
)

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

// sizeOf returns the size of content in words. It is empty if the root block does not have it.
func sizeOf(about contents.About) string {
	if about.Kind == "" || about.Kind == "data" {
		return ""
	}
	return human.Size(about.Bytes)
}

// hasPicture reports whether the console can decode a file as an image.
func hasPicture(name string, about contents.About) bool {
	return about.Kind == "file" && about.Bytes <= maxImage &&
		slices.Contains([]string{".jpg", ".jpeg", ".png", ".gif"}, strings.ToLower(path.Ext(name)))
}
