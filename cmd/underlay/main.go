// Command underlay runs an IPFS cluster peer, and is the command line of the cluster.
//
// Start reading at run for the commands, process.go and serve.go for a peer's lifecycle, and dev.go
// for the local cluster.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/commands"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/runfile"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal kills the process immediately
	os.Exit(run(ctx, os.Args[1:], environment{
		lookup:  os.LookupEnv,
		environ: os.Environ(),
		stdin:   os.Stdin,
		stdout:  os.Stdout,
		stderr:  os.Stderr,
		program: cli.Program(),
		fatal:   exitImmediately,
	}))
}

// exitImmediately exits without a clean shutdown, for example after a failed log sync. Any further
// response from the peer could be wrong.
func exitImmediately(error) { os.Exit(3) }

// environment is the part of the operating system that the program uses. Tests replace it.
type environment struct {
	lookup  func(string) (string, bool)
	environ []string // all variables, to find misspelled ones
	stdin   io.Reader
	stdout  io.Writer
	stderr  io.Writer
	program string      // see cli.Program
	fatal   func(error) // ends the process or the test
}

// forDaemon returns an environment whose standard error blocks neither the peer nor its exit.
func (e environment) forDaemon() environment {
	output, exit := logging.NewOutput(e.stderr), e.fatal
	e.stderr = output
	e.fatal = func(err error) {
		fmt.Fprintln(output, "underlay: fatal error, exiting at once:", err)
		output.Flush(logging.FatalTimeout)
		exit(err)
	}
	return e
}

const rootHelp = `An IPFS node, cluster peer and gateway in one program, and the command line of the cluster.

"underlay dev" runs a cluster of three peers on this machine, and "underlay daemon" runs one peer.
"underlay init" and "underlay join" set up a host. The other commands use the API of a peer. Its address comes from --api, UNDERLAY_API,
~/.config/underlay/client.yaml, or a peer that you run on this machine, in this order. The default
is 127.0.0.1:9095.

Exit codes: 0 success, 1 failure, 2 wrong usage or settings, 3 not found, 4 peer unreachable or
without a quorum, 5 not authorized, 130 interrupted.`

// run executes the command line and returns the exit code.
func run(ctx context.Context, args []string, env environment) int {
	root := &cobra.Command{
		Use:           "underlay",
		Short:         "IPFS node, cluster peer and gateway in one program",
		Long:          rootHelp,
		Version:       version(),
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetArgs(args)
	root.SetOut(env.stdout)
	root.SetErr(env.stderr)
	cli.AddEveryday(root, cli.GroupRun, daemonCommand(env), devCommand(env), configCommand(env))
	cli.AddToGroup(root, cli.GroupRun, awsCommand(env))
	cli.AddToGroup(root, cli.GroupRepair, recoverCommand(env))
	root.AddCommand(versionCommand(env))
	cli.Complete(root, cli.Environment{Lookup: env.lookup, Stdin: env.stdin, Stdout: env.stdout,
		Stderr: env.stderr, Program: env.program}, commands.All()...)
	env.checkVariablesFirst(root)
	err := root.ExecuteContext(ctx)
	if err != nil {
		fmt.Fprintln(root.ErrOrStderr(), cli.ExpandCommands(env.program, "underlay: "+err.Error()))
	}
	if output, ok := root.ErrOrStderr().(*logging.Output); ok {
		output.Flush(logging.ExitTimeout)
	}
	return cli.ExitCode(err)
}

func daemonCommand(env environment) *cobra.Command {
	var load func() (config.Config, error)
	cmd := &cobra.Command{
		Use:        "daemon",
		SuggestFor: []string{"start", "serve", "run"},
		Short:      "Run one peer",
		Long: "Run one peer until it is interrupted. The first start creates the data directory. Flags " +
			"override environment variables (UNDERLAY_...), and these override the file (--config).",
		RunE: func(cmd *cobra.Command, _ []string) error {
			env := env.forDaemon()
			cmd.Root().SetErr(env.stderr)
			env.warnOfVariables()
			conf, err := load()
			if err != nil {
				return wrongSettings(disk.NameUser(err))
			}
			if err := env.checkKuboVariables(conf); err != nil {
				return wrongSettings(err)
			}
			return disk.NameUser(runProcess(cmd.Context(), conf, load, env))
		},
	}
	load = withConfig(cmd, env)
	return cmd
}

func configCommand(env environment) *cobra.Command {
	var load func() (config.Config, error)
	var format string
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Check and print settings, without secrets",
		Long: "Check and print the settings that \"underlay daemon\" would use with the same file " +
			"(--config), environment and flags. The console shows those of a running peer.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			write := config.Config.WriteYAML
			switch asJSON, _ := cmd.Flags().GetBool("json"); {
			case format != "yaml" && format != "json":
				return cli.Usagef("--format must be yaml or json, not %q", format)
			case asJSON && format == "yaml" && cmd.Flags().Changed("format"):
				return cli.Usagef("--json and --format=yaml exclude each other")
			case asJSON || format == "json":
				write = config.Config.WriteJSON
			}
			env.warnOfVariables()
			conf, err := load()
			printed := write(conf, env.stdout)
			if conf.File() == "" {
				env.warnOfDefaults(cmd.Flags().NFlag() > 0)
			}
			env.warnOfKuboSettings(conf)
			for _, warning := range conf.Warnings() {
				env.warn(warning)
			}
			err = errors.Join(err, env.checkFiles(conf), env.checkKuboVariables(conf))
			return errors.Join(printed, wrongSettings(err))
		},
	}
	load = withConfig(cmd, env)
	cmd.Flags().StringVar(&format, "format", "yaml", "print in this `format`: yaml or json")
	cli.SetMainFlags(cmd, "", "config", "format")
	return cmd
}

// withConfig adds a flag for each setting to cmd. It returns a function that loads the settings,
// for use after the flags are parsed.
func withConfig(cmd *cobra.Command, env environment) func() (config.Config, error) {
	file := cmd.Flags().String("config", "", "settings `file` in YAML ["+config.EnvFile+"]")
	config.BindFlags(cmd.Flags())
	if cmd.Name() != "config" {
		cli.SetMainFlags(cmd, "All settings are flags; \"underlay config --help\" lists them.",
			"config", "data-dir", "name", "public-network", "gateway-listen", "api-listen",
			"cluster-peers", "cluster-secret-file", "mirror-source", "storage-max")
	}
	return func() (config.Config, error) {
		conf, err := config.Load(config.LoadOptions{File: *file, Getenv: env.lookup, Flags: cmd.Flags()})
		return conf, errors.Join(err, checkMirrorSettings(conf))
	}
}

// warnOfDefaults warns that settings without a file are not those of a running peer. A command
// without flags always gets the warning, because only root finds the system's service.
func (e environment) warnOfDefaults(hasFlags bool) {
	running := runfile.Find(runfile.Dirs(e.lookup))
	if hasFlags && len(running) == 0 {
		return
	}
	text := "no settings file was read (--config), so these are the defaults with this command's " +
		"environment and flags"
	for _, p := range running {
		text += "\n  the running peer " + p.Name + " shows its own in the console"
		if p.ConfigFile != "" {
			text += ", and uses --config " + p.ConfigFile
		}
	}
	e.warn(text)
}

// printf prints a text with commands that the user can paste.
func (e environment) printf(format string, args ...any) {
	fmt.Fprint(e.stdout, cli.ExpandCommands(e.program, fmt.Sprintf(format, args...)))
}

func (e environment) warn(warning any) { fmt.Fprintln(e.stderr, "underlay: warning:", warning) }

func wrongSettings(err error) error {
	if err == nil {
		return nil
	}
	return cli.UsageError{Err: fmt.Errorf("invalid settings:\n%w", err)}
}
