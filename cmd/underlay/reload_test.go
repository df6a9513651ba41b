package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/config"
)

// logBuffer is a log for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// reloadRig has live settings with a part that records the new drain delays.
type reloadRig struct {
	*settings
	log    logBuffer
	next   config.Config
	fault  error // of reading
	refuse error // of the part
	delays []time.Duration
}

func newReloadRig(t *testing.T) *reloadRig {
	t.Helper()
	r := &reloadRig{next: threeConfigs(t)[0]}
	r.settings = newSettings(r.next, func() (config.Config, error) { return r.next, r.fault },
		slog.New(slog.NewTextHandler(&r.log, nil)))
	return r
}

func (r *reloadRig) prepare(_, now config.Config) (func(), error) {
	return func() { r.delays = append(r.delays, now.DrainDelay) }, r.refuse
}

// Live settings change at once for every part. Others are logged at each reload.
func TestReload(t *testing.T) {
	r := newReloadRig(t)
	r.next.DrainDelay, r.next.Log.Level, r.next.DataDir = time.Minute, "warn", "/other"
	r.reload(r.prepare)
	if r.drainDelay() != time.Minute || !slices.Equal(r.delays, []time.Duration{time.Minute}) {
		t.Errorf("the delay is %s, the part got %v", r.drainDelay(), r.delays)
	}
	if r.current.Load().DataDir == "/other" {
		t.Error("a setting that needs a restart has changed")
	}
	r.reload(r.prepare)
	for text, want := range map[string]int{`changed="[drain_delay log.level]"`: 1, "changed=[]": 1,
		"settings=[data_dir]": 2} {
		if got := strings.Count(r.log.String(), text); got != want {
			t.Errorf("%s is logged %d times, want %d:\n%s", text, got, want, &r.log)
		}
	}
}

// With an error nothing changes. Every error is logged.
func TestReloadWithFaults(t *testing.T) {
	for name, c := range map[string]struct {
		spoil  func(*reloadRig)
		faults []string
	}{
		"reading": {func(r *reloadRig) {
			r.fault = errors.Join(errors.New("one"), errors.New("two"))
		}, []string{"error=one", "error=two"}},
		"a part": {func(r *reloadRig) {
			r.refuse = errors.New("no such file")
		}, []string{`error="no such file"`}},
		"combination": {func(r *reloadRig) {
			r.next.API.TLSClientCA = "ca"
		}, []string{"api.tls_client_ca: needs api.tls_cert"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReloadRig(t)
			r.next.DrainDelay = time.Minute
			c.spoil(r)
			r.reload(r.prepare)
			if r.drainDelay() != 0 || len(r.delays) > 0 {
				t.Errorf("the delay is %s, the part got %v", r.drainDelay(), r.delays)
			}
			for _, fault := range c.faults {
				if !strings.Contains(r.log.String(), fault) {
					t.Errorf("%s is not in\n%s", fault, &r.log)
				}
			}
			if lines := strings.Count(r.log.String(), "\n"); lines != len(c.faults) {
				t.Errorf("%d lines for %d faults:\n%s", lines, len(c.faults), &r.log)
			}
		})
	}
}

func TestReloadOnSignals(t *testing.T) {
	r := newReloadRig(t)
	signals := make(chan os.Signal)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.Serve(ctx, signals, r.prepare) }()
	signals <- syscall.SIGHUP
	signals <- syscall.SIGHUP // received after the first reload
	cancel()
	if err := <-ended; err != nil || len(r.delays) == 0 {
		t.Errorf("delays %v, %v", r.delays, err)
	}
}

// The secret's file is read each time, unless it is a pipe.
func TestSecretDiffers(t *testing.T) {
	dir, inUse := t.TempDir(), []byte(strings.Repeat("\x11", 32))
	if err := errors.Join(syscall.Mkfifo(dir+"/pipe", 0o600),
		os.WriteFile(dir+"/same", []byte(strings.Repeat("11", 32)), 0o600),
		os.WriteFile(dir+"/other", []byte(string(config.NewSecret())), 0o600)); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]bool{"": false, dir + "/pipe": false, dir + "/same": false,
		dir + "/other": true, dir + "/missing": true} {
		s := newSettings(config.Config{Cluster: config.Cluster{SecretFile: file}}, nil, nil)
		if got := s.secretDiffers(inUse); got != want {
			t.Errorf("file %q differs: %t, want %t", file, got, want)
		}
	}
}

// The members compare an admin token from the settings, but not one that a peer has generated.
func TestComparedAdminToken(t *testing.T) {
	for _, row := range []struct {
		api  config.API
		want config.Secret
	}{
		{config.API{AdminToken: "token"}, "token"},
		{config.API{AdminTokenFile: "file", RequireToken: true}, "token"},
		{config.API{RequireToken: true}, ""},
	} {
		s := newSettings(config.Config{}, nil, nil)
		s.useTokens(config.Config{API: row.api}, tokens{admin: "token"})
		if got := *s.adminToken.Load(); got != row.want {
			t.Errorf("%+v: compared %q, want %q", row.api, string(got), string(row.want))
		}
	}
}
