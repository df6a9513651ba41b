// Package commands has the built-in commands that use a peer's API, and lists the features that add
// further commands. Package cli has the helpers that all commands share.
//
// A feature is a part of the program in a folder below feature/, and the core is the rest. The
// overview is the summary of the cluster that "underlay status" prints. The roots of an add are
// the top-level CIDs that it creates.
//
// Related commands share a file. Start reading at features.go.
package commands

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/setup"
	"github.com/underlay/underlay/feature/accounts/accountscli"
	"github.com/underlay/underlay/feature/backups/backupscli"
	"github.com/underlay/underlay/feature/mirrors/mirrorscli"
	"github.com/underlay/underlay/feature/moves/movescli"
	"github.com/underlay/underlay/feature/s3/s3cli"
	"github.com/underlay/underlay/feature/sites/sitescli"
)

// features is the only list of the features that have commands.
func features() []cli.Feature {
	return []cli.Feature{
		accountscli.Feature(),
		sitescli.Feature(),
		s3cli.Feature(),
		movescli.Feature(),
		mirrorscli.Feature(),
		backupscli.Feature(),
	}
}

// All returns the commands of the core and of all features, for [cli.Complete].
func All() []cli.Feature { return append(features(), cli.Feature{AddCommands: addCoreCommands}) }

func addCoreCommands(root *cobra.Command, g *cli.Globals) {
	cli.AddEveryday(root, cli.GroupRun, setup.InitCommand(g), setup.JoinCommand(g), statusCommand(g),
		peersCommand(g), copiesCommand(g))
	cli.AddToGroup(root, cli.GroupRun, balanceCommand(g), coldCommand(g), secretCommand(g),
		upgradeCommand(g), kubernetesCommand(g))
	cli.AddEveryday(root, cli.GroupStore, addCommand(g), lsCommand(g), getCommand(g), catCommand(g),
		pinCommand(g))
	cli.AddToGroup(root, cli.GroupStore, gcCommand(g), eventsCommand(g), uploadLinkCommand(g))
	cli.AddToGroup(root, cli.GroupPublish, cdnCommand(g), checkCommand(g), trafficCommand(g))
	cli.AddToGroup(root, cli.GroupAccess, auditCommand(g))
	cli.AddToGroup(root, cli.GroupRepair, idCommand(g), healthCommand(g), verifyCommand(g),
		diagCommand(g))
}

// featureStatuses returns the features' parts of "underlay status".
func featureStatuses(ctx context.Context, s *cli.Session, o api.Overview) (all []cli.Status) {
	for _, f := range features() {
		if f.Status != nil {
			all = append(all, f.Status(ctx, s, o))
		}
	}
	return all
}

// runNewSecretHooks lets the features react to a rotation of the cluster's secret.
func runNewSecretHooks(ctx context.Context, s *cli.Session) {
	for _, f := range features() {
		if f.AfterNewSecret != nil {
			f.AfterNewSecret(ctx, s)
		}
	}
}
