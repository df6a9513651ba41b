package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
)

// Environment is the process environment and standard I/O that the commands use.
type Environment struct {
	Lookup func(string) (string, bool)
	Stdin  io.Reader
	Stdout io.Writer
	Stderr io.Writer
	// Program is the shell command that runs this program; see the function [Program].
	Program string
}

// Globals has the flags that all commands share. Its methods connect a command to a peer.
type Globals struct {
	api, token, auth string
	tokenFile        string
	tls              client.TLS
	json, quiet      bool
	timeout          time.Duration

	env Environment
}

// Complete adds the commands of features and the global flags to the root command. It also installs
// the help and the argument checks for commands that the root already has, so call it last.
func Complete(root *cobra.Command, env Environment, features ...Feature) {
	g := &Globals{env: env}
	root.AddGroup(groups()...)
	for _, f := range features {
		f.AddCommands(root, g)
	}
	AddToGroup(root, GroupRun, useCommand(g))
	root.AddCommand(manCommand(g))
	flags := root.PersistentFlags()
	flags.StringVar(&g.api, "api", "", "`URL` of the peer's API; \"underlay help\" explains the "+
		"default")
	flags.StringVar(&g.token, "token", "", "access `token`; UNDERLAY_TOKEN is safer, because other "+
		"users can see command lines")
	flags.StringVar(&g.tokenFile, "token-file", "", "`file` with the access token")
	flags.StringVar(&g.auth, "auth", "", "`user:password`; UNDERLAY_AUTH is safer")
	flags.StringVar(&g.tls.CA, "tls-ca", "", "`file` with the certificate authorities to trust "+
		"(default: the system's)")
	flags.StringVar(&g.tls.Cert, "tls-cert", "", "`file` with the client certificate")
	flags.StringVar(&g.tls.Key, "tls-key", "", "`file` with the key of the client certificate")
	flags.BoolVar(&g.json, "json", false, "print one JSON object per line")
	flags.BoolVarP(&g.quiet, "quiet", "q", false, "print only CIDs, IDs or names, for scripts")
	DurationVar(flags, &g.timeout, "timeout", "give up after this `time`, such as 30s or 5m "+
		"(default: never)")
	SetMainFlags(root, "\"underlay status --help\" lists the other common flags.",
		"api", "json", "quiet", "help", "version")
	CommandGroup(root)
	checkUsage(root)
	installHelp(root)
	root.SetFlagErrorFunc(unknownFlag)
}

// Action implements a command that talks to a peer.
type Action func(ctx context.Context, s *Session, args []string) error

// WriteCommand sets the action of a command that changes the cluster. If several clusters run on
// this machine, the command fails unless the user has chosen one.
func (g *Globals) WriteCommand(cmd *cobra.Command, run Action) *cobra.Command {
	return g.WithSession(cmd, new(true), run)
}

// ReadCommand sets the action of a command that only reads from a peer.
func (g *Globals) ReadCommand(cmd *cobra.Command, run Action) *cobra.Command {
	return g.WithSession(cmd, new(false), run)
}

// WithSession makes a command run an action with a new [Session]. *changes says whether the command
// changes the cluster; it is read when the command runs, so it can be the value of a flag.
func (g *Globals) WithSession(cmd *cobra.Command, changes *bool, run Action) *cobra.Command {
	annotate(cmd, usesPeer, "yes")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := g.open(*changes)
		if err != nil {
			return err
		}
		defer s.API.Close()
		if err := checkPlace(cmd, args); err != nil {
			return err
		}
		ctx := cmd.Context()
		if s.timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, s.timeout)
			defer cancel()
		}
		return s.finish(run(ctx, s, args))
	}
	return cmd
}

// LocalCommand sets the action of a command that works on this machine's files. Its session has no
// client, so the command refuses the flags that choose a peer.
func (g *Globals) LocalCommand(cmd *cobra.Command, run Action) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if g.api+g.token+g.tokenFile+g.auth != "" || g.tls != (client.TLS{}) || g.timeout != 0 {
			return Usagef("\"%s\" works on the files of this machine; of the common flags it takes only "+
				"--json and --quiet", cmd.CommandPath())
		}
		s := NewSession(g.env, nil)
		s.JSON, s.Quiet = g.json, g.quiet
		err := run(cmd.Context(), s, args)
		if errors.Is(err, context.Canceled) {
			return Interruption("interrupted; you can repeat the command")
		}
		return cmp.Or(err, s.out.err)
	}
	return cmd
}
