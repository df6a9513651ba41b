package sitescli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
)

// sequenceLead is added to a name's IPNS sequence number to suggest one for the node that takes
// over the name. That node's records then outrank any that the cluster publishes later.
const sequenceLead = 1_000_000

func namesExportCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "export NAME FILE",
		Short: "Save the private key of a name, to publish it from another node",
		Long: "Save the private key of a name in a new file, for \"ipfs key import\". NAME may also " +
			"be a key of \"ipfs key list\". The FILE - is standard output.\n\n" +
			"Anybody who has the file can publish the name, and that cannot be revoked. The command " +
			"therefore needs a credential of the owner or an administrator, and is audited.",
		Example: "  underlay names export my-site my-site.key",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		name, file := args[0], args[1]
		if file == "-" {
			return printKey(ctx, s, name)
		}
		key, err := saveKey(ctx, s, name, file)
		if err != nil {
			return err
		}
		key.Key = nil
		text := fmt.Sprintf("saved the key of %s to %s; keep it secret. On the other node, run\n"+
			"  ipfs key import KEY %[2]s", key.IPNS, cli.Printable(file))
		if key.Target != "" {
			text += fmt.Sprintf("\n  ipfs name publish --key=KEY --sequence=%d %s",
				max(key.Sequence, key.Sequence+sequenceLead), cli.Printable(key.Target))
		}
		return s.Result(key, key.IPNS, text)
	})
}

func printKey(ctx context.Context, s *cli.Session, name string) error {
	if cli.IsTerminal(s.Stdout) || s.JSON {
		return cli.Usagef("a key is binary and secret, so it is not printed to a terminal or as JSON; " +
			"name a file")
	}
	key, err := s.API.ExportKey(ctx, name)
	if err != nil {
		return cli.PrefixError(name, err)
	}
	_, err = s.Output().Write(key.Key)
	return err
}

// saveKey exports a name's key to a new file. It creates the file first, so that no key is exported
// in vain. A failure leaves no file.
func saveKey(ctx context.Context, s *cli.Session, name, path string) (api.ExportedKey, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return api.ExportedKey{}, cli.Usagef("%s exists; remove it, or choose another name", path)
	}
	if err != nil {
		return api.ExportedKey{}, fmt.Errorf("save the key: %w", err)
	}
	key, err := s.API.ExportKey(ctx, name)
	if err != nil {
		return key, errors.Join(cli.PrefixError(name, err), file.Close(), os.Remove(path))
	}
	_, err = file.Write(key.Key)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return key, errors.Join(fmt.Errorf("save the key: %w", err), os.Remove(path))
	}
	return key, nil
}
