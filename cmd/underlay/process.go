package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync"
	"syscall"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/members"
)

const recentLogBytes = 1 << 20 // bytes kept for reports

// process has the state of one run of "underlay daemon". It outlives a peer that leaves its cluster
// and starts again.
type process struct {
	environment
	settings    *settings
	logger      *slog.Logger
	logs        *logging.Stream  // nil in tests
	tracer      trace.Tracer     // nil: no traces
	hangups     <-chan os.Signal // each triggers a settings reload
	notices     *noticeWatcher   // watches for machine termination; may be nil
	stop        func()           // begins a clean stop
	keepCluster bool             // the peer may not leave its cluster, even an empty one
	onOpen      func(*daemon)    // lets tests see each daemon before it serves; may be nil
}

// runProcess runs a peer with a log stream, and with tracing as configured in the environment. load
// reloads the settings.
func runProcess(ctx context.Context, conf config.Config, load func() (config.Config, error),
	env environment) error {
	repo := filepath.Join(conf.DataDir, "ipfs")
	if err := ipfs.CheckOwnRepo(repo); err != nil { // before the first write to the data directory
		return err
	}
	// Some of kubo's commands find the repository only by this variable.
	if err := os.Setenv("IPFS_PATH", repo); err != nil {
		return fmt.Errorf("set IPFS_PATH: %w", err)
	}
	// Large requests wait in temporary files. The system's directory for them may be small, in memory
	// or read-only.
	if err := os.Setenv("TMPDIR", conf.DataDir); err != nil {
		return fmt.Errorf("set TMPDIR: %w", err)
	}
	defer tuneMemory(env.lookup)()
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	if err := logging.SetLevels(conf.Log.Level, conf.Log.Levels); err != nil {
		return err
	}
	logs := logging.New(logging.Options{Writer: env.stderr, JSON: conf.Log.Format == "json",
		RecentBytes: recentLogBytes})
	logs.Capture()
	logger := logs.Logger(logging.Main)
	if err := errors.Join(checkSwarmKey(conf), checkKuboDenylists(logger)); err != nil {
		return err
	}
	tracer, stopTracing, err := startTracing(ctx, conf.Name, logger)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	defer stopTracing()
	pr := &process{environment: env, settings: newSettings(conf, load, logger), logger: logger,
		logs: logs, tracer: tracer, hangups: hangups}
	ctx, pr.stop = context.WithCancel(ctx)
	defer pr.stop()
	pr.notices, err = openNoticeWatcher(ctx, conf, logger)
	if err != nil {
		return fmt.Errorf("watch for the end of the machine: %w", err)
	}
	return pr.serveUntilDone(ctx, conf.ShutdownTimeout)
}

// tuneMemory sets a soft memory limit of four fifths of the control group's limit, unless
// GOMEMLIMIT is set. The rest is for stacks and for mapped or cached files. Unless GOGC is set, it
// also paces the garbage collector until stop is called.
func tuneMemory(lookup func(string) (string, bool)) (stop func()) {
	limit := memoryLimit(os.DirFS("/"))
	if _, set := lookup("GOMEMLIMIT"); !set && limit > 0 {
		debug.SetMemoryLimit(limit / 5 * 4)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var pacing sync.WaitGroup
	if _, set := lookup("GOGC"); !set {
		pacing.Go(func() { paceGC(ctx, limit) })
	}
	return func() { cancel(); pacing.Wait() }
}

var errStuck = errors.New("the peer did not stop in time; its goroutines are listed above")

// serveUntilDone runs a peer until ctx ends. If the peer does not stop in time, it prints all
// goroutines and returns errStuck.
func (pr *process) serveUntilDone(ctx context.Context, timeout time.Duration) error {
	done := make(chan error, 1)
	go func() { done <- pr.serveAndRejoin(ctx) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	pr.logger.Info("stopping")
	delay := pr.settings.drainDelay()
	if delay > 0 {
		pr.logger.Info(stopStatus(delay, timeout), "drain_delay", delay)
	}
	select {
	case err := <-done:
		if err == nil {
			pr.logger.Info("stopped")
			if pr.notices != nil {
				pr.notices.Stopped(ctx)
			}
		}
		return err
	case <-time.After(delay + timeout):
		stacks := make([]byte, 16<<20)
		_, err := pr.stderr.Write(stacks[:runtime.Stack(stacks, true)])
		logging.Flush(pr.logger) // otherwise the next line could displace the long list
		return errors.Join(errStuck, err)
	}
}

// serveAndRejoin calls serve again after the peer has left an empty cluster to join another one,
// has left its own cluster to rejoin it, was added again after its removal, or has found that its
// cluster is private.
func (pr *process) serveAndRejoin(ctx context.Context) error {
	for {
		err := pr.serve(ctx)
		if errors.Is(err, consensus.ErrDiverged) && ctx.Err() == nil {
			continue
		}
		if errors.Is(err, members.ErrReadmitted) {
			if ctx.Err() != nil {
				return nil
			}
			pr.logger.Info(members.ErrReadmitted.Error())
			continue
		}
		if errors.Is(err, members.ErrPrivateCluster) {
			if err := pr.becomePrivate(); err != nil || ctx.Err() != nil {
				return err
			}
			continue
		}
		if errors.Is(err, peer.ErrReplaced) {
			err := peer.SwitchIdentity(pr.settings.current.Load().DataDir, pr.logger)
			if err != nil || ctx.Err() != nil {
				return err
			}
			continue
		}
		if !errors.Is(err, members.ErrJoinsOther) {
			return err
		}
		if err := peer.LeaveEmptyCluster(pr.settings.current.Load().DataDir, pr.logger); err != nil {
			pr.logger.Warn("could not leave the empty cluster; staying in it", "error", err)
			pr.keepCluster = true
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// log returns one of the program's named loggers.
func (pr *process) log(name string) *slog.Logger { return logging.Named(pr.logger, name) }
