package movescli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

func adoptCommand(g *cli.Globals) *cobra.Command {
	var r api.MoveRequest
	cmd := &cobra.Command{
		Use:        "adopt SOURCE...",
		SuggestFor: []string{"import"},
		Short:      "Move in from kubo, IPFS Cluster, CAR files or a service",
		Long: "Take over a kubo repository, an IPFS Cluster, CAR files, a list of CIDs (- is standard " +
			"input), a bucket or a pinning service. The peer reads folders and CAR files on its own " +
			"machine. The token of a service comes from UNDERLAY_SOURCE_TOKEN, and access to a bucket " +
			"from the usual AWS variables. Repeating the command resumes it.",
		Example: "  underlay adopt --dry-run ~/.ipfs\n  underlay adopt http://127.0.0.1:9094\n" +
			"  underlay adopt pins.csv --gateway https://gateway.example.org",
	}
	f := cmd.Flags()
	f.StringVar(&r.Kind, "kind", "", "`kind` of the source: cluster, service, file or filebase")
	f.StringArrayVar(&r.Gateways, "gateway", nil, "`URL` of a trustless gateway with the content")
	f.StringArrayVar(&r.Nodes, "node", nil, "`multiaddress` of an IPFS node with the content")
	f.BoolVar(&r.BlocksOnly, "blocks-only", false, "only serve the blocks of a repository")
	f.BoolVar(&r.Release, "release", false, "copy the blocks of an adopted repository, so that you "+
		"can delete it")
	f.BoolVar(&r.Lost, "lost", false, "with --release: give up what the cluster lacks, or a "+
		"repository that is gone for good")
	return withMove(g, cmd, &r, func(s *cli.Session, args []string) error {
		r.Token = cli.Getenv(s.Lookup, "UNDERLAY_SOURCE_TOKEN")
		return setSource(&r, s.Stdin, args)
	})
}

func exportCommand(g *cli.Globals) *cobra.Command {
	var r api.MoveRequest
	cmd := &cobra.Command{
		Use:   "export FOLDER",
		Short: "Write pins and names as CAR files with a list",
		Long: "Write pins, published names and the files as CAR files with a list, to a folder on the " +
			"peer's machine or to s3://BUCKET/PREFIX. Repeating the command writes only missing or " +
			"truncated files.",
	}
	cli.AddSelectionFlags(cmd.Flags(), &r.Name, &r.Label, &r.Account)
	return withMove(g, cmd, &r, func(_ *cli.Session, args []string) error {
		r.To = AbsolutePlace(args[0])
		return nil
	})
}

// AbsolutePlace makes a path absolute. URLs stay unchanged.
func AbsolutePlace(place string) string {
	if path, err := filepath.Abs(place); err == nil && place != "" && !strings.Contains(place, "://") {
		return path
	}
	return place
}

// serverAddress matches HOST:PORT and multiaddresses.
var serverAddress = regexp.MustCompile(`^([^/]+:[0-9]+/?|/(ip[46]|dns[46]?)/[^/]+/tcp/.+)$`)

// setSource sets the source of a move from the command's arguments. It puts the text of a list into
// the request, so that the peer does not need the file.
func setSource(r *api.MoveRequest, in io.Reader, args []string) error {
	if len(args) > 1 {
		if slices.ContainsFunc(args, func(arg string) bool { return !pinlist.IsCAR(arg) }) {
			return cli.Usagef("only CAR files can be adopted together; name other sources one at a time")
		}
		for i := range args {
			args[i] = AbsolutePlace(args[i])
		}
		r.List = strings.Join(args, "\n")
		return nil
	}
	if args[0] == "-" {
		var err error
		r.List, err = readList(in)
		return err
	}
	file, err := os.Open(args[0])
	if err != nil && serverAddress.MatchString(args[0]) {
		return cli.Usagef("write the address of a server as a URL, such as http://HOST:PORT")
	}
	r.From = args[0]
	if err == nil || r.Release || strings.ContainsAny(r.From, "/.") {
		// Only paths are made absolute. A bare word that is no local file may name a pinning service.
		r.From = AbsolutePlace(r.From)
	}
	if err != nil {
		return nil // a path that cannot be opened here may exist on the peer's machine
	}
	defer file.Close()
	if pinlist.IsCAR(r.From) {
		return nil
	}
	if list, err := readList(file); err == nil && !hasRelativePaths(list) {
		r.From = ""
		r.List = list
	}
	return nil
}

func readList(in io.Reader) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(in, api.MoveListBytes+1))
	if err == nil && (len(raw) == 0 || len(raw) > api.MoveListBytes) {
		err = cli.Usagef("the list is empty or larger than %s; name a larger one by its path",
			human.Size(api.MoveListBytes))
	}
	if err == nil {
		err = pinlist.RefusePacked(raw)
	}
	if err == nil {
		raw, err = textfile.Decode(raw)
	}
	return string(raw), err
}

// hasRelativePaths reports whether a list refers to files by relative paths.
func hasRelativePaths(list string) (found bool) {
	// A malformed list is ignored here, because the peer reports its errors.
	_ = pinlist.Read(strings.NewReader(list), clusterapi.PinOptions{}, func(e pinlist.Entry) error {
		found = found || AbsolutePlace(e.CAR) != e.CAR
		return nil
	})
	return found
}

// withMove turns cmd into a command that starts a move. The callback prepare fills in the request r
// from the arguments.
func withMove(g *cli.Globals, cmd *cobra.Command, r *api.MoveRequest,
	prepare func(*cli.Session, []string) error) *cobra.Command {
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "only show what would happen")
	cmd.Flags().StringVar(&r.Patience, "patience", "", "list missing content after this `time` "+
		"without progress (default 2m)")
	detach := cmd.Flags().Bool("no-wait", false, "return at once; see \"underlay moves\"")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		err := prepare(s, args)
		if err == nil && strings.HasPrefix(r.From+r.To, "s3://") {
			r.S3, err = S3Access(ctx, s)
		}
		if err != nil {
			return err
		}
		m, err := s.API.StartMove(ctx, *r)
		if err != nil {
			return err
		}
		if *detach {
			return s.Result(m, m.ID, fmt.Sprintf("move %s runs on %s", m.ID, m.PeerName))
		}
		return followMove(ctx, s, m.ID)
	})
}

// S3Access returns the S3 endpoint, region and credentials from the usual AWS variables.
func S3Access(ctx context.Context, s *cli.Session) (api.S3Access, error) {
	endpoint, err := aws.S3EndpointOfEnvironment(ctx)
	text := cmp.Or(cli.Getenv(s.Lookup, cli.EnvBucketInHost), "false")
	if text != "true" && text != "false" {
		return api.S3Access{}, fmt.Errorf("%s must be true or false, is %q", cli.EnvBucketInHost,
			text)
	}
	env := func(name string) string { return cli.Getenv(s.Lookup, "AWS_"+name) }
	return api.S3Access{Endpoint: endpoint, Region: cmp.Or(env("REGION"), env("DEFAULT_REGION")),
		Key: env("ACCESS_KEY_ID"), Secret: env("SECRET_ACCESS_KEY"), Session: env("SESSION_TOKEN"),
		BucketInHost: text == "true"}, err
}
