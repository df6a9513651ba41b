package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/label"
	"github.com/underlay/underlay/internal/pasted"
)

// publishOptions are the flags of publish.
type publishOptions struct {
	name             string
	preview, replace bool
}

func publishCommand(g *globals) *cobra.Command {
	var o publishOptions
	cmd := &cobra.Command{
		Use:   "publish PATH",
		Short: "Publish a file or folder under a name",
		Long: "Publish a file, a folder or a CID under a name. The address stays the same for all later " +
			"versions, and \"underlay names\" goes back to an earlier one. The content is pinned as long as " +
			"the name keeps the version.",
		Example: "  underlay publish --name=price-list prices.pdf\n" +
			"  underlay publish --name=my-site public/\n" +
			"  underlay publish --name=my-site --preview public/",
		Args: cobra.ExactArgs(1),
	}
	flags := cmd.Flags()
	flags.StringVar(&o.name, "name", "", "`name` of the address (default: made of the file name)")
	flags.BoolVar(&o.preview, "preview", false, "keep this version and print an address of its own; "+
		"visitors of the name see the current one")
	flags.BoolVar(&o.replace, "force", false, "replace the current version even if somebody else "+
		"publishes meanwhile")
	ShowFirst(cmd, "", "name", "preview")
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
		return o.publish(ctx, s, args[0])
	})
}

func (o publishOptions) publish(ctx context.Context, s *session, what string) error {
	name := o.name
	if name == "" {
		base := filepath.Base(what)
		if abs, err := filepath.Abs(what); err == nil {
			base = filepath.Base(abs)
		}
		name = label.Of(strings.TrimSuffix(base, filepath.Ext(base)))
	}
	now, err := s.api.Name(ctx, name)
	if err != nil && !isStatus(err, http.StatusNotFound) {
		return about(name, err)
	}
	change := wire.NameRequest{Preview: o.preview}
	if !o.replace {
		change.Over = now.Current().Cid
	}
	dir := true
	if _, err := os.Stat(what); err == nil {
		root, isDir, err := uploadFor(ctx, s, what, name)
		if err != nil {
			return err
		}
		change.Uploaded = true
		if change.Cid, dir = root.Cid.String(), isDir; !dir {
			change.File = filepath.Base(what)
		}
	} else if c, noCID := pasted.CID(what); noCID == nil {
		change.Cid = c.String()
	} else {
		return UsageError{err}
	}
	n, err := s.api.ChangeName(ctx, name, change)
	if err != nil {
		return about(name, err)
	}
	address := s.addressOf(ctx, n, dir)
	if o.preview {
		address = s.gatewayURL(ctx) + "/ipfs/" + change.Cid
		if dir {
			address += "/"
		}
	}
	return s.result(n, address, address)
}

// uploadFor adds a file or folder for a name. Its own pin ends soon, because the name pins it.
func uploadFor(ctx context.Context, s *session, path, name string) (root api.AddedOutput, dir bool,
	err error) {
	o := addOptions{recursive: true}
	content, total, err := o.open([]string{path}, s.in)
	if err != nil {
		return root, false, err
	}
	defer content.Close()
	info, err := os.Stat(path)
	if err != nil {
		return root, false, UsageError{err}
	}
	meter := newMeter(s, total)
	query := map[string][]string{"name": {name}, "expire-in": {"1h"}, "cid-version": {"1"},
		"raw-leaves": {"true"}, "recursive": {"true"}}
	err = s.api.Add(ctx, content, query, meter.sent, func(added api.AddedOutput) error {
		if added.Cid.Defined() && !strings.Contains(added.Name, "/") {
			root = added
		}
		return nil
	})
	if err != nil {
		return root, false, fmt.Errorf("add %s: %w", path, err)
	}
	return root, info.IsDir(), nil
}

// addressOf returns the best address of a name for people.
func (s *session) addressOf(ctx context.Context, n wire.Name, dir bool) string {
	for _, host := range n.Hosts {
		if host != "" {
			return "https://" + host + "/"
		}
	}
	address := s.gatewayURL(ctx) + "/ipns/" + n.Label
	if dir {
		address += "/"
	}
	return address
}

// isStatus reports whether the API has answered with a status.
func isStatus(err error, status int) bool {
	answer, ok := errors.AsType[*client.Error](err)
	return ok && answer.Status == status
}
