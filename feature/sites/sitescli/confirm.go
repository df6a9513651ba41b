package sitescli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
)

// This file keeps publish from changing a live name by accident.

var errNeedsYes = errors.New("nothing was published; to publish it anyway, add --yes")

// confirm asks the user on a terminal before publishing a version that may break the website, and
// reports whether the user has agreed. Without a terminal it refuses such a version, unless the
// warning is only a guess: those must not make everybody put --yes into their scripts.
func (o *publishOptions) confirm(ctx context.Context, s *cli.Session,
	warnings []api.Warning) (agreed bool, _ error) {
	if o.yes || !slices.ContainsFunc(warnings, func(w api.Warning) bool { return w.Breaks }) {
		return o.yes, nil
	}
	if in, ok := s.Terminal(); ok {
		fmt.Fprint(s.Stderr, "Publish anyway? [y/N] ")
		return true, cli.ReadYes(ctx, in)
	}
	if slices.ContainsFunc(warnings, func(w api.Warning) bool {
		return w.Breaks && w.Kind != api.WarnOtherProject && w.Kind != api.WarnFollowsBucket
	}) {
		return false, errNeedsYes
	}
	return false, nil
}

// check returns the warnings about a new version. live says whether it would replace another.
func check(ctx context.Context, s *cli.Session, name string, change api.NameRequest,
	live bool) ([]api.Warning, error) {
	warnings, err := s.API.CheckName(ctx, name, change)
	reply, _ := errors.AsType[*client.Error](err)
	if reply != nil && reply.Status < http.StatusInternalServerError {
		return nil, cli.PrefixError(name, err) // the peer would refuse the change too
	}
	if err != nil {
		warnings = []api.Warning{{Breaks: live && !change.Preview,
			Text: fmt.Sprintf("this version was not checked: %v", err)}}
	}
	if isEmptyFile(change.Cid) {
		warnings = append(warnings, api.Warning{Kind: api.WarnEmpty, Breaks: !change.Preview,
			Text: "the file is empty, so visitors see nothing"})
	}
	return warnings, nil
}

// refuseTakenDown refuses a version that would bring back a name that is down. The peer checks
// that too, but only after the upload, and not in the previous release.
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
	return fmt.Errorf("the folder %s has no files, so %w", cli.Printable(site.root.name), errNeedsYes)
}

// hasFiles reports whether an entry is a file, or has one below it.
func (e siteEntry) hasFiles() bool {
	return !e.folder || slices.ContainsFunc(e.entries, siteEntry.hasFiles)
}

// isEmptyFile reports whether a CID names a file without bytes.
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

// isLive reports whether a name has a current version.
func isLive(n api.Name) bool { return n.Current().Cid+n.Current().Path != "" }

// checkPreview refuses a preview that would change the live website of a name. The peer checks
// that too, but only after the upload, and not in the previous release.
func checkPreview(n api.Name, change api.NameRequest) error {
	if !change.Preview || !isLive(n) {
		return nil
	}
	flag := "--spa=false"
	if change.SPA == nil {
		if change.Title == "" || change.Title == cmp.Or(n.Title, n.Label) {
			return nil
		}
		flag = "--title"
	}
	return cli.Usagef("%s applies to all versions of %s, so a preview cannot change it; leave it "+
		"out, or run \"underlay names set\" first", flag, n.Label)
}
