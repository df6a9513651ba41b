package accountscli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/human"
)

func gatewayCommand(g *cli.Globals) *cobra.Command {
	keys := cli.CommandGroup(&cobra.Command{
		Use:   "key",
		Short: "Create, list and revoke gateway keys",
		Long: "Create, list and revoke gateway keys. A request with a key gets any content from the " +
			"gateway, whatever the setting gateway.without_key says. A key is valid nowhere else, and " +
			"creating one does not make the private APIs require a credential.",
	}, gatewayKeyCreateCommand(g), gatewayKeyListCommand(g), gatewayKeyRemoveCommand(g))
	return cli.CommandGroup(&cobra.Command{
		Use:   "gateway",
		Short: "Manage the keys of the public gateway",
	}, keys)
}

func gatewayKeyCreateCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "create NAME",
		Short: "Create a gateway key and print it",
		Long: "Create a gateway key and print it. It cannot be shown again, because the cluster keeps " +
			"only its hash. Give each application a key with its own NAME. --quiet prints only the key.",
		Example: "  underlay gateway key create shop\n  KEY=$(underlay gateway key create -q indexer)",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		made, err := s.API.CreateGatewayKey(ctx, args[0])
		if err != nil {
			return err
		}
		if err := s.Result(made, made.Key, made.Key); err != nil {
			return err
		}
		s.Note("this key is not shown again; send it in the header %s, or add ?%s=KEY to a URL",
			gatewayconf.KeyHeader, gatewayconf.KeyParameter)
		return nil
	})
}

func gatewayKeyListCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List the gateway keys",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		all, err := s.API.GatewayKeys(ctx)
		if err != nil {
			return err
		}
		s.BeginTable("NAME", "CREATED", "BY")
		for _, k := range all {
			s.Row(k, k.Name, k.Name, human.Ago(k.Created, time.Now()), k.CreatedBy)
		}
		return nil
	})
}

func gatewayKeyRemoveCommand(g *cli.Globals) *cobra.Command {
	names := func(ctx context.Context, s *cli.Session, _ string) (offers []cobra.Completion) {
		all, _ := s.API.GatewayKeys(ctx) // a completion has no place for an error
		for _, k := range all {
			offers = append(offers, k.Name)
		}
		return offers
	}
	return g.WriteCommand(&cobra.Command{
		Use:               "rm NAME...",
		Short:             "Revoke gateway keys on all peers",
		ValidArgsFunction: g.Completion(names),
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		for _, name := range args {
			if err := s.API.RevokeGatewayKey(ctx, name); err != nil {
				return err // the error already names the key
			}
			if err := s.Result(cli.Removal{Name: name, Revoked: true}, "", "revoked "+name); err != nil {
				return err
			}
		}
		return nil
	})
}
