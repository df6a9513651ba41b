package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/kubernetes"
	"github.com/underlay/underlay/test/testkit"
)

// This file has the decisions of a pod. Package test/kubetest runs them with real peers.

const podID = "12D3KooWBVauB9YfDWFf6eb6sCPPSBh8ZQNfqnVKFmmyBe7q6Cg9"

// podPeer is the state of a pod's peer. The zero value is healthy, and drains at once.
type podPeer struct {
	unhealthy             string // an error code
	caution               string
	isLastVote, isStalled bool
	isSick                bool
}

// fourthPod returns the pod number 3, and a function that lists the changes that it has requested.
func fourthPod(t *testing.T, peer podPeer,
	readSet func(changes string) (kubernetes.StatefulSet, error)) (pod, func() string) {
	var mu sync.Mutex
	var requested []string
	changes := func() string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(slices.Compact(slices.Clone(requested)), ", ")
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			peer.answer(w, r.URL.Path)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		requested = append(requested, r.Method+" "+strings.Replace(r.URL.Path, podID, "ID", 1))
	}))
	t.Cleanup(server.Close)
	api, err := client.New(client.Options{URL: server.URL})
	testkit.Must(t, err)
	return pod{Session: cli.NewSession(cli.Environment{Stdout: io.Discard, Stderr: io.Discard}, api),
		number: 3, revision: "old", interval: time.Millisecond,
		readSet: func(context.Context) (kubernetes.StatefulSet, error) { return readSet(changes()) },
	}, changes
}

func (p podPeer) answer(w http.ResponseWriter, path string) {
	switch {
	case path == "/health" && p.unhealthy != "":
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprintf(w, `{"code":503,"message":"not ready","error_code":%q}`, p.unhealthy)
	case path == "/overview" && p.isSick:
		fmt.Fprintf(w, `{"may_lose":{},"asked":%q,"peers":[{"id":%[1]q,"sick":[{}]}]}`, podID)
	case path == "/overview":
		margin := 1
		if p.isLastVote {
			margin = 0
		}
		fmt.Fprintf(w, `{"may_lose":{"voters":%d},"peers":[{"id":%q}],`+
			`"transfers":{"drains":[{"peer":%[2]q,"done":%t}]}}`, margin, podID, !p.isStalled)
	default:
		fmt.Fprintf(w, `{"id":%q,"caution":%q}`, podID, p.caution)
	}
}

func TestPodStarted(t *testing.T) {
	lastVote, broken := podPeer{isLastVote: true}, podPeer{unhealthy: "no_leader"}
	for name, tt := range map[string]struct {
		peer   podPeer
		ready  int
		setErr error
		waits  bool
	}{
		"healthy":                      {ready: 4},
		"healthy without the API":      {setErr: io.EOF},
		"still fetching":               {peer: podPeer{caution: "fetching"}, ready: 4, waits: true},
		"no vote to spare":             {peer: lastVote, ready: 4, waits: true},
		"broken by the update":         {peer: broken, ready: 4, waits: true},
		"others are unready":           {peer: lastVote, ready: 2},
		"nobody serves":                {peer: broken},
		"unknown whether others serve": {peer: lastVote, setErr: io.EOF, waits: true},
	} {
		p, _ := fourthPod(t, tt.peer, func(string) (kubernetes.StatefulSet, error) {
			return kubernetes.StatefulSet{Wanted: 5, Ready: tt.ready}, tt.setErr
		})
		if err := p.checkStarted(t.Context()); (err != nil) != tt.waits {
			t.Errorf("%s: got %v, want waiting: %v", name, err, tt.waits)
		}
	}
}

func TestPodStopping(t *testing.T) {
	const drain = "POST /peers/ID/drain"
	for name, tt := range map[string]struct {
		peer podPeer
		// wanted is the number of pods, and thenWanted the number once the drain has begun.
		wanted, thenWanted int
		setErr, want       error
		changes            string
	}{
		"restart":         {wanted: 4},
		"pause":           {wanted: 2},
		"uninstallation":  {setErr: kubernetes.ErrGone},
		"no API":          {setErr: io.EOF, want: io.EOF},
		"scaled away":     {wanted: 3, thenWanted: 3, changes: drain + ", DELETE /peers/ID"},
		"already removed": {peer: podPeer{unhealthy: "not_member"}, wanted: 3, thenWanted: 3},
		"wanted again": {peer: podPeer{isStalled: true}, wanted: 3, thenWanted: 5,
			changes: drain + ", DELETE /peers/ID/drain"},
	} {
		p, changes := fourthPod(t, tt.peer, func(changes string) (kubernetes.StatefulSet, error) {
			if changes != "" {
				return kubernetes.StatefulSet{Wanted: tt.thenWanted}, nil
			}
			return kubernetes.StatefulSet{Wanted: tt.wanted}, tt.setErr
		})
		if err := p.prepareStop(t.Context()); !errors.Is(err, tt.want) || changes() != tt.changes {
			t.Errorf("%s: got %v and %q, want %v and %q", name, err, changes(), tt.want, tt.changes)
		}
	}
}

// The Kubernetes API fails for a while during this update, which is finally rolled back.
func TestPodStoppingForUpdate(t *testing.T) {
	const outage, rollback = 2 * maxRetries, 5 * maxRetries
	for peer, want := range map[podPeer]int{
		{}: 1, {isLastVote: true}: rollback, {caution: "last copy"}: rollback,
		{unhealthy: "no_leader"}: 1 + maxRetries, {isSick: true}: 1,
	} {
		reads := 0
		p, _ := fourthPod(t, peer, func(string) (kubernetes.StatefulSet, error) {
			switch reads++; {
			case reads < outage:
				return kubernetes.StatefulSet{Wanted: 5, Revision: "new"}, nil
			case reads < rollback:
				return kubernetes.StatefulSet{}, io.EOF
			}
			return kubernetes.StatefulSet{Wanted: 5, Revision: "old"}, nil
		})
		if err := p.prepareStop(t.Context()); err != nil || reads != want {
			t.Errorf("%+v: got %v after %d reads, want %d", peer, err, reads, want)
		}
	}
}

// The API rejects the pod's token twice for almost two minutes, and then for good. Only the third
// time ends the pod's wait.
func TestPodStoppingWithRejectedToken(t *testing.T) {
	const period = 1 + int(2*time.Minute/podInterval)
	for name, set := range map[string]kubernetes.StatefulSet{
		"drain": {Wanted: 3}, "update": {Wanted: 5, Revision: "new"},
	} {
		reads := 0
		p, _ := fourthPod(t, podPeer{isStalled: true, isLastVote: true},
			func(string) (kubernetes.StatefulSet, error) {
				if reads++; reads == period || reads == 2*period {
					return set, nil
				}
				return kubernetes.StatefulSet{}, kubernetes.ErrUnauthorized
			})
		if err := p.prepareStop(t.Context()); err != nil || reads != 3*period {
			t.Errorf("%s: got %v after %d reads, want %d", name, err, reads, 3*period)
		}
	}
}
