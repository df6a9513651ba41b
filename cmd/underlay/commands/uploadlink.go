package commands

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func uploadLinkCommand(g *cli.Globals) *cobra.Command {
	var wanted api.UploadLinkRequest
	var maxBytes string
	var meta []string
	cmd := &cobra.Command{
		Use:   "upload-link",
		Short: "Print a link with which anybody can upload one file",
		Long: "Print a link to the gateway with which anybody can upload one file, without a " +
			"credential. The file becomes a request of the pinning service, and belongs to your " +
			"account. The link works once, and ends with your credential.",
		Example: "  underlay upload-link --type 'image/*' --meta owner=ann",
	}
	flags := cmd.Flags()
	flags.StringVar(&wanted.Expires, "expire-in", "10m", "expire after this `time`, at most 24h")
	flags.StringVar(&maxBytes, "max-bytes", "10MB", "maximum `size` of the file")
	flags.StringSliceVar(&wanted.Types, "type", nil, "accept only this media `type`, such as "+
		"image/png or image/*; repeatable")
	flags.StringArrayVar(&meta, "meta", nil, "metadata as `key=value`; repeatable")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		size, err := human.ParseSize(maxBytes)
		if err != nil || size == 0 {
			return cli.Usagef("--max-bytes must be a size above zero, such as 10MB, not %q", maxBytes)
		}
		wanted.MaxBytes = int64(size)
		wanted.Meta, err = parseMetaFlags(meta)
		if err != nil {
			return err
		}
		link, err := s.API.CreateUploadLink(ctx, wanted)
		if err != nil {
			return err
		}
		return s.Result(link, link.URL, link.URL)
	})
}

// parseMetaFlags parses the values of --meta.
func parseMetaFlags(pairs []string) (map[string]string, error) {
	meta := make(map[string]string)
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return nil, cli.Usagef("--meta must have the form key=value, not %q", pair)
		}
		meta[key] = value
	}
	return meta, nil
}
