package sitescli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
)

// This file keeps publish from changing a live name by accident.

var errNeedsYes = errors.New("nothing was published, because this looks like the result of a " +
	"failed build; to publish it anyway, add --yes")

// confirm asks the user on a terminal before publishing a version that may break the website.
// Without a terminal it refuses a version without files, without its home page, or without the
// protection that its rules ask for.
func (o *publishOptions) confirm(ctx context.Context, s *cli.Session,
	warnings []api.Warning) error {
	if o.yes || !slices.ContainsFunc(warnings, func(w api.Warning) bool { return w.Breaks }) {
		return nil
	}
	if in, ok := s.Terminal(); ok {
		fmt.Fprint(s.Stderr, "Publish anyway? [y/N] ")
		return cli.ReadYes(ctx, in)
	}
	for _, w := range warnings {
		switch w.Kind {
		case api.WarnEmpty, api.WarnNoHomePage:
			return errNeedsYes
		case api.WarnUnprotected:
			return errors.New("nothing was published, because everybody could read the protected " +
				"files; to publish them anyway, add --yes")
		}
	}
	return nil
}

// refuseTakenDown refuses a version that would bring back a name that is down.
func (o *publishOptions) refuseTakenDown(n api.Name) error {
	if n.Gone == nil || o.yes || o.preview {
		return nil
	}
	return fmt.Errorf("nothing was published, because %s was taken down; its owner can bring it "+
		"back with this version by adding --yes", n.Label)
}

// refuseEmpty refuses a folder without files before its upload, unless confirm can ask the user. It
// does not depend on the peer's check, which may fail.
func (o *publishOptions) refuseEmpty(s *cli.Session, site *siteFiles) error {
	if _, canAsk := s.Terminal(); canAsk || o.yes || o.preview || site.root.hasFiles() {
		return nil
	}
	return fmt.Errorf("the folder %s has no files: %w", cli.Printable(site.root.name), errNeedsYes)
}

// hasFiles reports whether an entry is a file, or has one below it.
func (e siteEntry) hasFiles() bool {
	return !e.folder || slices.ContainsFunc(e.entries, siteEntry.hasFiles)
}

// isEmptyFile reports whether a CID is that of a file without bytes.
func isEmptyFile(text string) bool {
	c, err := cid.Decode(text)
	if err != nil {
		return false
	}
	var block []byte
	if c.Type() == cid.DagProtobuf {
		block = merkledag.NodeWithData(unixfs.FilePBData(nil, 0)).RawData()
	}
	empty, err := c.Prefix().Sum(block)
	return err == nil && empty.Equals(c)
}

// checkPreview refuses a preview that would change what visitors of the name get. The peer checks
// that too, but only after the upload, and not in the previous release.
func checkPreview(n api.Name, change api.NameRequest) error {
	if current := n.Current(); !change.Preview || current.Cid+current.Path == "" {
		return nil
	}
	flag := "--spa"
	if change.SPA == nil {
		if change.Title == "" || change.Title == cmp.Or(n.Title, n.Label) {
			return nil
		}
		flag = "--title"
	}
	return cli.Usagef("%s applies to all versions of %s, so a preview cannot change it; leave it "+
		"out, or run \"underlay names set\" first", flag, n.Label)
}
