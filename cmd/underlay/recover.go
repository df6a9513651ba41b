package main

import (
	"bufio"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/peer"
)

// confirmation is what the user must type to confirm the command.
const confirmation = "recover"

func recoverCommand(env environment) *cobra.Command {
	var load func() (config.Config, error)
	var yes bool
	cmd := &cobra.Command{
		Use:        "recover-majority",
		SuggestFor: []string{"recover"},
		Short:      "Rescue a cluster that has lost its majority for good",
		Long: "Make this stopped peer the only member of its cluster. It keeps its pins, keys and " +
			"settings. Use this command only if a majority of the members is lost for good, and run it on " +
			"the most up-to-date survivor.\n\nThen start this peer, and after it new peers with empty " +
			"data directories, which join by themselves. Never start a lost member with its old data " +
			"again.\n\nTo retry failed pins, see \"underlay pin recover\".",
		RunE: func(cmd *cobra.Command, _ []string) error {
			conf, err := load()
			if err != nil {
				return wrongSettings(err)
			}
			return recoverPeer(conf, yes, env)
		},
	}
	load = withConfig(cmd, env)
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func recoverPeer(conf config.Config, yes bool, env environment) error {
	if _, err := os.Stat(filepath.Join(conf.DataDir, "cluster")); err != nil {
		return cli.UsageError{Err: fmt.Errorf("--data-dir has no data of a peer: %w", err)}
	}
	if !yes {
		fmt.Fprintf(env.stdout, "The peer in %s will become the only member of its cluster.\nType %q to "+
			"confirm: ", conf.DataDir, confirmation)
		line, _ := bufio.NewReader(env.stdin).ReadString('\n') // an error counts as a refusal
		if strings.TrimSpace(line) != confirmation {
			return cli.UsageError{Err: errors.New("not confirmed; nothing was changed")}
		}
	}
	id, err := peer.Recover(conf.DataDir,
		slog.New(slog.NewTextHandler(env.stderr, &slog.HandlerOptions{Level: slog.LevelWarn})))
	if err != nil {
		return err
	}
	fmt.Fprintf(env.stdout, "%s is now the only member. Start it, and then new peers with empty data "+
		"directories.\n", id)
	return nil
}
