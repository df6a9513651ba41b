package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cmd/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/memlimit"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/members"
)

// environment is the part of the process that the program uses. Tests replace it.
type environment struct {
	lookup  func(string) (string, bool)
	environ []string // all variables, to find misspelled ones
	stdin   io.Reader
	stdout  io.Writer
	stderr  io.Writer
	program string      // see cli.Program
	fatal   func(error) // ends the process or the test
	observation

	// Set while a peer runs.
	stop    func()           // begins a clean stop
	watch   *watch           // of the machine's end; may be nil
	live    *settings        // nil: fixed settings
	hangups <-chan os.Signal // reload the settings
	stays   bool             // the peer may not leave its cluster, even if that is empty
}

// liveSettings returns the peer's settings, or conf as fixed settings.
func (e environment) liveSettings(conf config.Config, logger *slog.Logger) *settings {
	if e.live != nil {
		return e.live
	}
	return newSettings(conf, func() (config.Config, error) { return conf, nil }, logger)
}

const rootHelp = `An IPFS node, cluster peer and gateway in one program, and the command line of the cluster.

"underlay dev" runs a cluster of three peers on this machine, and "underlay daemon" runs one peer.
The other commands use the API of a peer. Its address comes from --api, UNDERLAY_API,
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
	root.AddCommand(
		inGroup(cli.GroupRun, daemonCommand(env)), inGroup(cli.GroupRun, devCommand(env)),
		inGroup(cli.GroupRun, configCommand(env)), versionCommand(env),
		inGroup(cli.GroupRun, awsCommand(env)),
		inGroup(cli.GroupMend, recoverCommand(env)))
	cli.Complete(root, cli.Environment{Lookup: env.lookup, Stdin: env.stdin, Stdout: env.stdout,
		Stderr: env.stderr, Store: storeOnAWS, Program: env.program})
	err := root.ExecuteContext(ctx)
	if err != nil {
		fmt.Fprintln(env.stderr, cli.Pasteable(env.program, "underlay: "+err.Error()))
	}
	return cli.ExitCode(err)
}

func inGroup(id string, cmd *cobra.Command) *cobra.Command {
	cmd.GroupID = id
	return cmd
}

// follow returns the functions that reload the settings and watch for the machine's end.
func (e environment) follow(p *peer.Peer) []func(context.Context) error {
	serve := []func(context.Context) error{func(ctx context.Context) error {
		return e.live.Serve(ctx, e.hangups)
	}}
	if e.watch != nil {
		serve = append(serve, func(ctx context.Context) error {
			return e.watch.Serve(ctx, e.stop, p.Yield)
		})
	}
	return serve
}

func daemonCommand(env environment) *cobra.Command {
	var load func() (config.Config, error)
	cmd := &cobra.Command{
		Use:        "daemon",
		SuggestFor: []string{"start", "init", "serve", "run"},
		Short:      "Run one peer",
		Long: "Run one peer until it is interrupted. The first start creates the data directory. Flags " +
			"override environment variables (UNDERLAY_...), and these override the file (--config).",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			env.warnOfVariables()
			conf, err := load()
			if err != nil {
				return wrongSettings(err)
			}
			// Some of kubo's commands find the repository only by this variable.
			if err := os.Setenv("IPFS_PATH", filepath.Join(conf.DataDir, "ipfs")); err != nil {
				return fmt.Errorf("set IPFS_PATH: %w", err)
			}
			defer tuneMemory(env.lookup)()
			hangups := make(chan os.Signal, 1)
			signal.Notify(hangups, syscall.SIGHUP)
			defer signal.Stop(hangups)
			env.hangups = hangups
			return observed(cmd.Context(), conf, load, env)
		},
	}
	load = withConfig(cmd, env)
	return cmd
}

// tuneMemory sets a soft memory limit of four fifths of the control group's limit, unless
// GOMEMLIMIT is set. The rest is for stacks and for mapped or cached files. Unless GOGC is set, it
// also paces the garbage collector until stop is called.
func tuneMemory(lookup func(string) (string, bool)) (stop func()) {
	limit := memlimit.Of(os.DirFS("/"))
	if _, set := lookup("GOMEMLIMIT"); !set && limit > 0 {
		debug.SetMemoryLimit(limit / 5 * 4)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var pacing sync.WaitGroup
	if _, set := lookup("GOGC"); !set {
		pacing.Go(func() { memlimit.Pace(ctx, limit) })
	}
	return func() { cancel(); pacing.Wait() }
}

func configCommand(env environment) *cobra.Command {
	var load func() (config.Config, error)
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Print the settings in effect, without secrets",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			env.warnOfVariables()
			conf, err := load()
			return errors.Join(conf.WriteYAML(env.stdout), wrongSettings(err))
		},
	}
	load = withConfig(cmd, env)
	return cmd
}

// withConfig adds a flag for each setting to cmd. It returns a function that loads the settings,
// for use after the flags are parsed.
func withConfig(cmd *cobra.Command, env environment) func() (config.Config, error) {
	file := cmd.Flags().String("config", "", "settings `file` in YAML ["+config.EnvFile+"]")
	config.BindFlags(cmd.Flags())
	if cmd.Name() != "config" {
		cli.ShowFirst(cmd, "All settings are flags; \"underlay config --help\" lists them.",
			"config", "data-dir", "name", "public-network", "gateway-listen", "api-listen",
			"cluster-peers", "cluster-secret-file")
	}
	return func() (config.Config, error) {
		conf, err := config.Load(config.LoadOptions{File: *file, Getenv: env.lookup, Flags: cmd.Flags()})
		if err == nil && keepsPublicGateway(conf) {
			conf.Gateway.Listen = publicGateway
		}
		return conf, err
	}
}

// warnOfVariables warns of environment variables that are probably misspelled settings.
func (e environment) warnOfVariables() {
	for _, warning := range config.UnknownVariables(e.environ, cli.Variables()...) {
		fmt.Fprintln(e.stderr, "underlay: warning:", warning)
	}
}

func wrongSettings(err error) error {
	if err == nil {
		return nil
	}
	return cli.UsageError{Err: fmt.Errorf("invalid settings:\n%w", err)}
}

var errStuck = errors.New("the peer did not stop in time; its goroutines are listed above")

// serveUntilDone runs a peer until ctx ends. If the peer does not stop in time, it prints all
// goroutines and returns errStuck.
func serveUntilDone(ctx context.Context, conf config.Config, logger *slog.Logger,
	env environment) error {
	ctx, env.stop = context.WithCancel(ctx)
	defer env.stop()
	var err error
	if env.watch, err = openWatch(ctx, conf, logger); err != nil {
		return fmt.Errorf("watch for the end of the machine: %w", err)
	}
	done := make(chan error, 1)
	go func() { done <- serveOn(ctx, conf, logger, env) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	logger.Info("stopping")
	if delay := env.live.drainDelay(); delay > 0 {
		logger.Info(stopStatus(delay, conf.ShutdownTimeout), "drain_delay", delay)
	}
	timer := time.NewTimer(env.live.drainDelay() + conf.ShutdownTimeout)
	defer timer.Stop()
	select {
	case err := <-done:
		if err == nil {
			logger.Info("stopped")
			if env.watch != nil {
				env.watch.Stopped(ctx)
			}
		}
		return err
	case <-timer.C:
		stacks := make([]byte, 16<<20)
		stacks = stacks[:runtime.Stack(stacks, true)]
		_, err := env.stderr.Write(stacks)
		return errors.Join(errStuck, err)
	}
}

// serveOn calls serve again after the peer has left an empty cluster to join another one, or its
// place in the cluster to join anew.
func serveOn(ctx context.Context, conf config.Config, logger *slog.Logger, env environment) error {
	parts := env.live.parts
	for {
		env.live.parts = slices.Clone(parts)
		err := serve(ctx, conf, logger, env)
		if errors.Is(err, consensus.ErrForeign) && ctx.Err() == nil {
			continue
		}
		if !errors.Is(err, members.ErrMoves) {
			return err
		}
		if err := peer.Vacate(conf.DataDir, logger); err != nil {
			logger.Warn("could not leave the empty cluster; staying in it", "error", err)
			env.stays = true
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}
