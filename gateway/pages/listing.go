package pages

import (
	"context"
	"html/template"
	gopath "path"
	"slices"
	"strings"

	"github.com/ipfs/boxo/gateway/assets"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/human"
)

const (
	// MaxEntries is the default limit on entries per page, because more would use a lot of memory.
	MaxEntries = 10_000
	// largestPicture is the size up to which a folder's page shows a picture.
	largestPicture = 16 << 20
)

// Location is the content that a page shows, and its address.
type Location struct {
	Path    string   // content path
	Root    string   // the client's path to the CID or name, without a trailing slash
	Below   []string // the rest of the path
	CID     cid.Cid
	Host    string // of the subdomain gateway or website, if the content has a host of its own
	Website bool   // Host serves no other content
	Title   string // of a published name
}

// Gateway returns the prefix of links to other content.
func (l Location) Gateway() string {
	if l.Host == "" {
		return ""
	}
	return "//" + l.Host
}

// Listing is one page of a directory.
type Listing struct {
	Location
	Size    uint64  // with the blocks of the directories, as in the console
	After   string  // the last name on the previous page
	Entries []Entry // by name
	More    bool    // another page follows
	Sample  bool    // the directory could not be read to its end
}

// Entry is an entry of a directory.
type Entry struct {
	Name, Type string
	CID        cid.Cid
	Size       uint64
	Folder     bool
}

// Badge returns a short word for the kind of a file.
func (e Entry) Badge() string {
	if e.Folder {
		return ""
	}
	if extension := gopath.Ext(e.Name); e.Type != "" && len(extension) <= 5 {
		return strings.ToUpper(strings.TrimPrefix(extension, "."))
	}
	return "FILE"
}

// List returns the page of a directory. Under a published name it assumes no knowledge of CIDs.
func (p *Pages) List(ctx context.Context, l Listing) ([]byte, error) {
	data := &listingData{Listing: l, Style: p.style, Heading: l.Title, At: l.Root + "/",
		Breadcrumbs: assets.Breadcrumbs(l.Path, l.Website), PinsOnly: p.PinsOnly}
	for _, name := range l.Below {
		data.Above = append(data.Above, assets.Breadcrumb{Name: data.Heading, Path: data.At})
		data.Heading = name
		data.At = data.At + name + "/"
	}
	for _, e := range l.Entries {
		data.Last = e.Name
	}
	if !l.More && !l.Sample && l.After == "" {
		data.Summary = human.Plural(len(l.Entries), "item") + ", " + human.Size(l.Size)
	}
	if l.Title != "" {
		return p.render(ctx, "folder.html", data)
	}
	return p.render(ctx, "listing.html", data)
}

// listingData is the input of the templates for directories.
type listingData struct {
	Listing
	Style              template.CSS
	Breadcrumbs, Above []assets.Breadcrumb // in the content path, and in the published name
	At                 string              // the client's path, with a trailing slash
	Heading, Summary   string
	Last               string // name of the last entry
	PinsOnly           bool   // an entry's own CID would get 403
}

// Link returns the address of an entry. Tools that copy a site recognize a directory by its
// trailing slash. On the subdomain of a CID, the conformance suite requires a link without one.
func (d *listingData) Link(e Entry) string {
	to := Escape(gopath.Join(d.At, e.Name))
	if e.Folder && (d.Host == "" || !strings.HasPrefix(d.Path, "/ipfs/")) {
		to += "/"
	}
	return to
}

// Save returns the link that downloads an entry.
func (d *listingData) Save(e Entry) link {
	if e.Folder {
		return link{URL: d.Link(e) + "?download=zip", Name: e.Name}
	}
	return link{URL: d.Link(e) + "?download=true", Name: e.Name}
}

// Pictures returns the images that all browsers support or, if !wanted, the rest, folders first.
func (d *listingData) Pictures(wanted bool) []Entry {
	var folders, files []Entry
	for _, e := range d.Entries {
		shown := !e.Folder && e.Size <= largestPicture && slices.Contains([]string{"image/png",
			"image/jpeg", "image/gif", "image/webp", "image/avif", "image/svg+xml"}, e.Type)
		if shown == wanted && e.Folder {
			folders = append(folders, e)
		} else if shown == wanted {
			files = append(files, e)
		}
	}
	return append(folders, files...)
}
