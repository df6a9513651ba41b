package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/parse"
)

// publishOptions are the flags of publish.
type publishOptions struct {
	name, title              string
	preview, replace, hidden bool
}

func publishCommand(g *globals) *cobra.Command {
	var o publishOptions
	cmd := &cobra.Command{
		Use:   "publish PATH",
		Short: "Publish a file or folder under a name",
		Long: "Publish a file, a folder or a CID under a name. The address stays the same for all " +
			"later versions, and \"underlay names\" goes back to an earlier one. The content is pinned " +
			"as long as the name keeps the version.",
		Example: "  underlay publish --name=price-list prices.pdf\n" +
			"  underlay publish --name=my-site public/\n" +
			"  underlay publish --name=my-site --preview public/",
	}
	flags := cmd.Flags()
	flags.StringVar(&o.name, "name", "", "`name` of the address (default: derived from the file name)")
	flags.StringVar(&o.title, "title", "", "display `text`, such as \"Price list\"")
	flags.BoolVar(&o.preview, "preview", false, "keep this version and print its own address; "+
		"visitors of the name see the current one")
	flags.BoolVar(&o.replace, "force", false, "replace the current version even if somebody else "+
		"publishes meanwhile")
	flags.BoolVarP(&o.hidden, "hidden", "H", false, "include hidden files, such as .well-known")
	ShowFirst(cmd, "", "name", "preview")
	return g.command(cmd, o.publish)
}

func (o *publishOptions) publish(ctx context.Context, s *session, args []string) error {
	what := args[0]
	change := wire.NameRequest{Preview: o.preview, Title: o.title}
	info, missing := os.Stat(what)
	name := o.name
	switch c, noCID := parse.CID(what); {
	case missing != nil && noCID != nil:
		return UsageError{missing}
	case missing != nil:
		change.Cid = c.String()
	case info.IsDir():
		abs, _ := filepath.Abs(what) // on failure --name is required
		name = cmp.Or(name, parse.Label(filepath.Base(abs)))
	default:
		change.File = info.Name()
		name = cmp.Or(name, parse.Label(strings.TrimSuffix(change.File, filepath.Ext(change.File))))
	}
	if parse.Label(name) == "" {
		return usagef("choose a name with --name, such as --name=price-list")
	}
	return o.publishAs(ctx, s, what, name, change)
}

// publishAs makes a change to a name. It first uploads the file or folder at what, unless the
// change has a CID.
func (o *publishOptions) publishAs(ctx context.Context, s *session, what, name string,
	change wire.NameRequest) error {
	now, err := s.api.Name(ctx, name)
	if isStatus(err, http.StatusNotFound) && name != parse.Label(name) { // it is a title
		change.Title = cmp.Or(o.title, name)
		name = parse.Label(name)
		now, err = s.api.Name(ctx, name)
	}
	if err != nil && !isStatus(err, http.StatusNotFound) {
		return about(name, err)
	}
	if v := now.Current(); o.name == "" && v.Cid != "" && v.File != change.File {
		return usagef("%s shows %s; replace that with --name=%[1]s, or choose another name", name,
			printable(cmp.Or(v.File, "other content")))
	}
	if !o.replace && !o.preview {
		change.Over = cmp.Or(now.Current().Cid, now.Current().Path, wire.OverNothing)
	}
	change.Uploaded = change.Cid == ""
	if change.Uploaded {
		change.Cid, err = uploadFor(ctx, s, what, name, o.hidden)
		if err != nil {
			return err
		}
	}
	n, err := s.api.ChangeName(ctx, name, change)
	if err != nil {
		dropUpload(ctx, s, name, change)
		return about(name, err)
	}
	address := n.Address(s.gatewayOf(n))
	if o.preview {
		address = n.Versions[0].Address(s.gatewayOf(n))
	}
	for _, w := range n.Warnings {
		s.note("warning: %s", printable(w.String()))
	}
	return s.result(n, address, address)
}

// uploadFor adds a file or folder for a name. Its own pin expires soon, because the name pins it.
func uploadFor(ctx context.Context, s *session, path, name string, hidden bool) (string, error) {
	if self, err := s.api.Self(ctx); err == nil && slices.Contains(self.Scopes, "add") &&
		!slices.Contains(self.Scopes, "pin") && !slices.Contains(self.Scopes, "admin") {
		// The upload would succeed, but could not be removed once the name is refused.
		return "", &client.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("nothing was "+
			"uploaded: publishing needs the scopes add and pin, or publish:%s", name)}
	}
	o := addOptions{recursive: true, hidden: hidden}
	query := map[string][]string{"name": {name}, "expire-in": {"1h"}, "cid-version": {"1"},
		"raw-leaves": {"true"}, "recursive": {"true"}}
	roots, err := o.upload(ctx, s, []string{path}, query,
		func(api.AddedOutput, bool) error { return nil })
	if err != nil {
		return "", err
	}
	if len(roots) == 0 {
		return "", nil
	}
	return roots[len(roots)-1].Cid.String(), nil
}

// dropUpload removes the temporary pin made by uploadFor, but never a permanent one.
func dropUpload(ctx context.Context, s *session, name string, change wire.NameRequest) {
	pin, err := s.api.Allocation(ctx, change.Cid)
	if err == nil && change.Uploaded && pin.Name == name && !pin.ExpireAt.IsZero() {
		_, _ = s.api.Unpin(ctx, change.Cid) // otherwise it expires
	}
}
