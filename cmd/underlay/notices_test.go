package main

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/test/testkit"
)

// fakeMachine is a machine that gets notices over time.
type fakeMachine struct {
	began     time.Time
	notices   map[time.Duration]aws.NoticeKind // by their start
	fails     func(since time.Duration) bool
	completed int
	accepts   time.Duration // start of the time in which the group accepts the completion
}

func (m *fakeMachine) Notices(context.Context) (notices []aws.Notice, err error) {
	since := time.Since(m.began)
	if m.fails != nil && m.fails(since) {
		return nil, errors.New("no answer")
	}
	for at, kind := range m.notices {
		if since >= at {
			notices = append(notices, aws.Notice{Kind: kind})
		}
	}
	return notices, nil
}

func (m *fakeMachine) CompleteTermination(context.Context) error {
	m.completed++
	if time.Since(m.began) < m.accepts {
		return errors.New("no active lifecycle action")
	}
	return nil
}

// Each notice has its effect once. The lifecycle hook is completed once, after the stop.
func TestWatchActsOnCloudNotices(t *testing.T) {
	for name, c := range map[string]struct {
		notices   map[time.Duration]aws.NoticeKind
		did       []string
		completed int
	}{
		"nothing": {nil, nil, 0},
		"spot": {map[time.Duration]aws.NoticeKind{time.Minute: aws.SpotInterruption},
			[]string{"stop"}, 0},
		"group":       {map[time.Duration]aws.NoticeKind{time.Minute: aws.Termination}, []string{"stop"}, 1},
		"recommended": {map[time.Duration]aws.NoticeKind{time.Minute: aws.Rebalance}, []string{"yield"}, 0},
		"all": {map[time.Duration]aws.NoticeKind{ // the last one arrives while the peer stops
			time.Minute: aws.Rebalance, 2 * time.Minute: aws.SpotInterruption,
			2*time.Minute + 20*time.Second: aws.Termination,
		}, []string{"yield", "stop", "stop"}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log strings.Builder
				m := &fakeMachine{began: time.Now(), notices: c.notices}
				w := newNoticeWatcher(m, slog.New(slog.NewTextHandler(&log, nil)))
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
				defer cancel()
				var did []string
				yield := func(context.Context) error { did = append(did, "yield"); return nil }
				testkit.Must(t, w.Serve(ctx, func() { did = append(did, "stop") }, yield))
				if m.completed != 0 {
					t.Error("the hook was completed before the peer stopped")
				}
				w.Stopped(ctx)
				if !slices.Equal(did, c.did) || m.completed != c.completed {
					t.Errorf("did %v, completed the hook %d times; want %v, %d", did, m.completed, c.did,
						c.completed)
				}
				if logged := strings.Count(log.String(), "cause="); logged != len(c.notices) {
					t.Errorf("logged %d of %d notices:\n%s", logged, len(c.notices), &log)
				}
			})
		})
	}
}

// Failed requests to EC2 do not stop the peer, and are logged once.
func TestWatchWithFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		m := &fakeMachine{
			began: time.Now(), notices: map[time.Duration]aws.NoticeKind{0: aws.Termination},
			accepts: time.Hour,
			fails:   func(since time.Duration) bool { return since < 50*time.Second },
		}
		w := newNoticeWatcher(m, slog.New(slog.NewTextHandler(&log, nil)))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var stopped time.Duration
		testkit.Must(t, w.Serve(ctx, func() { stopped = time.Since(m.began) }, nil))
		w.Stopped(ctx)
		if stopped != 50*time.Second {
			t.Errorf("stopped after %s", stopped)
		}
		for text, want := range map[string]int{"no answer": 1, "can be read again": 1, "about to end": 1,
			"no active": 1} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("%q is logged %d times, want %d:\n%s", text, got, want, &log)
			}
		}
	})
}

// The group accepts the completion only after the load balancers have deregistered the machine.
func TestWatchCompletesUntilTheGroupAccepts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &fakeMachine{began: time.Now(),
			notices: map[time.Duration]aws.NoticeKind{0: aws.Termination}, accepts: time.Minute}
		w := newNoticeWatcher(m, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithTimeout(t.Context(), 27*time.Second)
		defer cancel()
		testkit.Must(t, w.Serve(ctx, func() {}, nil))
		w.Stopped(ctx)
		if took := time.Since(m.began); took < m.accepts || took > m.accepts+noticeInterval {
			t.Errorf("the peer ended after %s, the group accepts after %s", took, m.accepts)
		}
	})
}
