package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/underlay/underlay/internal/loops"
)

const (
	notifyInterval = 5 * time.Second // a watchdog may need a shorter one
	healthTimeout  = 10 * time.Second
)

// notifier reports the peer's state to systemd, for a service of Type=notify.
//
// It feeds the watchdog as long as the gateway responds and the consensus reports its state.
// Systemd thus restarts a peer that hangs, but not one under load or without a quorum.
type notifier struct {
	healthURL string        // URL
	ready     func() error  // returns why the peer is not participating in the cluster, or nil
	stopping  func() string // the status during a stop
	interval  time.Duration
	client    *http.Client
	logger    *slog.Logger
	last      string // status
}

// newNotifier returns the notifier of a peer whose gateway listens on addr.
func newNotifier(addr net.Addr, ready func() error, logger *slog.Logger) *notifier {
	n := &notifier{
		healthURL: "http://" + localAddr(addr) + "/healthz", ready: ready, interval: notifyInterval,
		stopping: func() string { return "stopping" }, logger: logger,
		client: &http.Client{Timeout: healthTimeout, Transport: &http.Transport{DisableKeepAlives: true}},
	}
	if within, err := systemd.SdWatchdogEnabled(false); err == nil && within > 0 {
		n.interval = min(n.interval, within/3)
	}
	return n
}

// Serve runs until ctx or ending ends. If ending does, it reports that the peer is stopping.
// Without systemd it returns immediately.
func (n *notifier) Serve(ctx, ending context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ending, cancel)()
	state := systemd.SdNotifyReady + "\n" + systemd.SdNotifyWatchdog
	ctx, loop := loops.Start(ctx, "report to systemd", loops.Quick)
	defer loop.Stop()
	loop.Begin()
	for wait := 50 * time.Millisecond; ; {
		status, err := n.check(ctx)
		loop.Fail(err)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			n.status("not answering: " + err.Error())
		case !n.send(state):
			return nil
		default:
			n.status(status)
			state = systemd.SdNotifyWatchdog
			wait = n.interval
		}
		if !loop.Sleep(ctx, wait, nil) {
			// A peer that switches clusters will serve again; systemd would kill it after STOPPING.
			if ending.Err() != nil {
				n.send(systemd.SdNotifyStopping + "\nSTATUS=" + n.stopping())
			}
			return nil
		}
	}
}

// stopStatus explains why shutdown takes time, and how long it can take.
func stopStatus(drain, shutdown time.Duration) string {
	last := fmt.Sprintf("shutting down takes up to %s (shutdown_timeout)", shutdown)
	if drain == 0 {
		return "stopping; " + last
	}
	return fmt.Sprintf("stopping in %s (drain_delay), so that load balancers can switch to other "+
		"peers; then %s", drain, last)
}

// check returns the peer's status in one line, or an error if it makes no progress.
func (n *notifier) check(ctx context.Context) (status string, err error) {
	if _, err := statusOf(ctx, n.client, n.healthURL); err != nil {
		return "", fmt.Errorf("ask the gateway: %w", err)
	}
	if why := n.ready(); why != nil {
		return "serving only the gateway: " + why.Error(), nil
	}
	return "serving", nil
}

func (n *notifier) status(text string) {
	if text != n.last && n.send("STATUS="+text) {
		n.last = text
	}
}

// send returns false without systemd.
func (n *notifier) send(state string) bool {
	sent, err := systemd.SdNotify(false, state)
	if err != nil {
		n.logger.Warn("cannot notify systemd", "error", err)
	}
	return sent || err != nil
}

// statusOf returns the status of a GET request.
func statusOf(ctx context.Context, client *http.Client, url string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode, err
}
