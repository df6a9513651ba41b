package sitescli

import (
	"cmp"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/ipfs/cidprofile"
)

// publishOptions are the flags of publish.
type publishOptions struct {
	flags                                    *pflag.FlagSet
	name, title, label, account, profile     string
	preview, replace, hidden, spa, yes, pins bool
}

func publishCommand(g *cli.Globals) *cobra.Command {
	var o publishOptions
	cmd := &cobra.Command{
		Use:   "publish PATH",
		Short: "Publish a file or folder under a name",
		Long: "Publish a file, a folder or a CID under a name. The address stays the same for all " +
			"later versions, and \"underlay names\" goes back to an earlier one. The content is pinned " +
			"as long as the name keeps the version. Only changes are sent, and the peer checks a website " +
			"before it goes live.\n\n" +
			"With --pins, the argument is the name, and its content is a list of your pins for mirrors. " +
			"The list stays current until the name is removed or gets another version.",
		Example: "  underlay publish --name=price-list prices.pdf\n" +
			"  underlay publish --name=my-site public/\n" +
			"  underlay publish --name=my-app --spa dist/\n" +
			"  underlay publish --name=my-site --preview public/\n" +
			"  underlay publish --pins archive",
	}
	flags := cmd.Flags()
	o.flags = flags
	flags.BoolVar(&o.pins, "pins", false, "publish a list of pins, which --name, --label and "+
		"--account choose")
	cli.AddSelectionFlags(flags, &o.name, &o.label, &o.account)
	flags.Lookup("name").Usage = "`name` of the address (default: derived from the file name); " +
		"with --pins, a prefix of the pins' names"
	flags.StringVar(&o.title, "title", "", "display `text`, such as \"Price list\"")
	flags.BoolVar(&o.preview, "preview", false, "keep this version and print its own address; "+
		"visitors of the name see the current one")
	flags.BoolVar(&o.replace, "force", false, "replace the current version even if somebody else "+
		"publishes meanwhile; with --pins, replace other content or another selection")
	flags.BoolVarP(&o.hidden, "hidden", "H", false, "include all hidden files, even .env and .git; "+
		".well-known is always included")
	flags.BoolVar(&o.spa, "spa", false, "serve 200.html or index.html for pages that have no file, "+
		"as a single-page app needs; lasts until --spa=false")
	flags.StringVar(&o.profile, api.ParamCIDProfile, "", "give this version the CIDs of this "+
		"`profile`: "+api.CIDProfile2025+" or "+api.CIDProfile2015)
	flags.BoolVarP(&o.yes, "yes", "y", false, "publish even an empty version, or one that may "+
		"break the website, expose protected files or end a takedown")
	cli.SetMainFlags(cmd, "", "name", "spa", "preview")
	return g.WriteCommand(cmd, o.run)
}

func (o *publishOptions) publish(ctx context.Context, s *cli.Session, args []string) error {
	source := args[0]
	profiled := o.flags.Changed(api.ParamCIDProfile)
	if _, err := cidprofile.Named(o.profile); profiled && err != nil {
		return cli.UsageError{Err: err}
	}
	change := api.NameRequest{Preview: o.preview, Title: o.title}
	info, missing := os.Stat(source)
	name := o.name
	switch c, noCID := parse.CID(source); {
	case missing != nil && noCID != nil:
		return cli.UsageError{Err: missing}
	case missing != nil && profiled:
		return cli.Usagef("--%s needs a file or a folder, but %s is a CID", api.ParamCIDProfile, source)
	case missing != nil:
		change.Cid = c.String()
	case info.IsDir():
		// On an error no name is derived from the folder, so --name is required.
		abs, _ := filepath.Abs(source)
		name = cmp.Or(name, parse.Label(filepath.Base(abs)))
		change.Project = projectOf(ctx, source, o.name == "")
	case o.spa:
		return cli.Usagef("--spa needs a folder, but %s is a file", source)
	default:
		change.File = info.Name()
		name = cmp.Or(name, parse.Label(strings.TrimSuffix(change.File, filepath.Ext(change.File))))
	}
	if parse.Label(name) == "" {
		return cli.Usagef("choose a name with --name, such as --name=price-list")
	}
	return o.publishAs(ctx, s, source, name, change)
}

// publishAs applies a change to a name. Unless the change has a CID, it first uploads the file or
// folder at source.
func (o *publishOptions) publishAs(ctx context.Context, s *cli.Session, source, name string,
	change api.NameRequest) error {
	existing, err := s.API.Name(ctx, name)
	// If the name is unknown and not a valid label, derive a label, and use the name as the default
	// title.
	if cli.IsStatus(err, http.StatusNotFound) && name != parse.Label(name) {
		change.Title = cmp.Or(o.title, name)
		name = parse.Label(name)
		existing, err = s.API.Name(ctx, name)
	}
	if err != nil && !cli.IsStatus(err, http.StatusNotFound) {
		return cli.PrefixError(name, err)
	}
	if v := existing.Current(); o.name == "" && v.Cid != "" && v.File != change.File {
		return cli.Usagef("%s shows %s; replace that with --name=%[1]s, or choose another name", name,
			cli.Printable(cmp.Or(v.File, "other content")))
	}
	if !o.replace && !o.preview {
		change.Over = cmp.Or(existing.Current().Cid, existing.Current().Path, api.OverNothing)
	}
	// Send the single-page application setting only if it changes, because that may need more rights.
	switch {
	case !o.flags.Changed("spa") || o.spa == existing.SPA:
	case o.spa && o.preview && isLive(existing):
		change.PreviewSPA = true
	default:
		change.SPA = &o.spa
	}
	if err := cmp.Or(checkPreview(existing, change), o.refuseTakenDown(existing)); err != nil {
		return err
	}
	change.Uploaded = change.Cid == ""
	if change.Uploaded {
		change.Cid, err = o.upload(ctx, s, source, name, len(existing.Versions) > 0)
		if err != nil {
			return err
		}
	}
	n, err := o.checkAndPublish(ctx, s, name, change, isLive(existing))
	if err != nil {
		dropUpload(ctx, s, name, change)
		return err
	}
	address := s.AddressOf(n)
	if o.preview {
		address = s.AddressOfVersion(n, n.Versions[0])
	} else if n.URL == "" && n.LocalURL == "" && len(n.Hosts) > 0 {
		s.Note("visitors can also use %s, if \"underlay names check %s\" succeeds", n.Hosts[0], n.Label)
	}
	return s.Result(n, address, address)
}

// checkAndPublish asks the peer to check a change of a name, and then applies the change. live says
// whether the name has a current version.
func (o *publishOptions) checkAndPublish(ctx context.Context, s *cli.Session, name string,
	change api.NameRequest, live bool) (api.Name, error) {
	warnings, err := check(ctx, s, name, change, live)
	if err != nil {
		return api.Name{}, err
	}
	showWarnings(s, warnings)
	if change.Force, err = o.confirm(ctx, s, warnings); err != nil {
		return api.Name{}, err
	}
	n, err := s.API.ChangeName(ctx, name, change)
	if err != nil {
		return n, cli.PrefixError(name, err)
	}
	showWarnings(s, slices.DeleteFunc(slices.Clone(n.Warnings), func(w api.Warning) bool {
		return slices.ContainsFunc(warnings, func(shown api.Warning) bool {
			return shown.String() == w.String()
		})
	}))
	return n, nil
}

// showWarnings prints warnings. With --quiet it prints only those about a broken website.
func showWarnings(s *cli.Session, warnings []api.Warning) {
	for _, w := range warnings {
		if w.Breaks || !s.Quiet {
			s.Warn("warning: %s", cli.Printable(w.String()))
		}
	}
}
