package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// noticeInterval is the polling interval that EC2 recommends.
	noticeInterval = 5 * time.Second
	// hookTimeout bounds the attempts to complete the lifecycle hook, from the start of the shutdown.
	// systemd kills the peer after 90 s.
	hookTimeout = 75 * time.Second
)

// machine is the EC2 instance of this peer.
type machine interface {
	Notices(ctx context.Context) ([]aws.Notice, error)
	CompleteTermination(ctx context.Context) error
}

// noticeWatcher stops the peer before EC2 terminates its machine. It then completes the auto
// scaling group's lifecycle hook, so that termination proceeds immediately.
type noticeWatcher struct {
	machine machine
	logger  *slog.Logger
	seen    map[aws.NoticeKind]bool
	stopped time.Time // when the peer was first asked to stop
}

// openNoticeWatcher returns nil unless the settings name EC2.
func openNoticeWatcher(ctx context.Context, conf config.Config,
	logger *slog.Logger) (*noticeWatcher, error) {
	if conf.Cloud != "ec2" {
		return nil, nil
	}
	cloud, err := aws.Open(ctx)
	if err != nil {
		return nil, err
	}
	return newNoticeWatcher(cloud, logger), nil
}

func newNoticeWatcher(m machine, logger *slog.Logger) *noticeWatcher {
	return &noticeWatcher{machine: m, logger: logger, seen: make(map[aws.NoticeKind]bool)}
}

// Serve polls for notices until ctx ends, even during shutdown. stop begins the shutdown, and may
// be called more than once. yield hands over leadership.
func (w *noticeWatcher) Serve(ctx context.Context, stop func(),
	yield func(context.Context) error) error {
	failing := logging.Throttle{
		Logger: w.logger, FailureMessage: "cannot read termination notices from EC2; retrying",
		RecoveryMessage: "termination notices from EC2 can be read again",
	}
	ctx, loop := loops.Start(ctx, "read termination notices", loops.Quick)
	defer loop.Stop()
	for loop.Begin(); ; {
		notices, err := w.machine.Notices(ctx)
		if ctx.Err() != nil {
			return nil
		}
		failing.Record(err)
		loop.Fail(err)
		for _, n := range notices {
			if !w.seen[n.Kind] {
				w.seen[n.Kind] = true
				w.react(ctx, n, stop, yield)
			}
		}
		if !loop.Sleep(ctx, noticeInterval, nil) {
			return nil
		}
	}
}

// react stops the peer. On a rebalance recommendation it only hands over leadership: the machine
// may run for days yet, and if all peers got one and stopped, nothing would restart them.
func (w *noticeWatcher) react(ctx context.Context, n aws.Notice, stop func(),
	yield func(context.Context) error) {
	logger := w.logger.With("cause", n.Kind)
	if !n.At.IsZero() {
		logger = logger.With("at", n.At)
	}
	if n.Kind != aws.Rebalance {
		logger.Warn("this machine is about to end; the peer stops")
		if w.stopped.IsZero() {
			w.stopped = time.Now()
		}
		stop()
		return
	}
	logger.Warn("this machine may end soon; the peer hands over leadership and goes on")
	if err := yield(ctx); err != nil {
		logger.Warn("could not hand over leadership", "error", err)
	}
}

// Stopped completes the lifecycle hook of the machine's auto scaling group, if there is one. Call
// it after the peer has stopped and Serve has returned. The group accepts the call only after the
// load balancers have deregistered the machine, so Stopped retries until hookTimeout. After that,
// the group waits for the hook to time out.
func (w *noticeWatcher) Stopped(ctx context.Context) {
	if !w.seen[aws.Termination] {
		return
	}
	ctx = context.WithoutCancel(ctx)
	trying, cancel := context.WithDeadline(ctx, w.stopped.Add(hookTimeout))
	defer cancel()
	for {
		err := w.machine.CompleteTermination(ctx)
		if err == nil {
			w.logger.Info("completed the lifecycle hook of the auto scaling group")
			return
		}
		if !syncs.Sleep(trying, noticeInterval) {
			w.logger.Warn("could not complete the lifecycle hook; the auto scaling group ends the machine "+
				"after the timeout of the hook", "error", err)
			return
		}
	}
}
