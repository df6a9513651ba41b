package rpc

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/kubo/core"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy"
	"github.com/underlay/underlay/proxy/fault"
)

// Settings is the configuration of this peer's node. Most of it is shared by all peers.
type Settings interface {
	// Sync waits until the configuration has every change acknowledged so far.
	Sync(ctx context.Context) error
	// Change calls run with a scratch repository and commits the changes that run makes there. It may
	// call run several times. If it fails, nothing is changed.
	Change(ctx context.Context, run func(repo string) (done bool)) (changed bool, err error)
}

const (
	settingsTimeout = 2 * time.Second // how long a change waits for the other peers
	maxSettings     = 4 << 20         // bytes in the body of a change
)

// settingsAPI runs kubo's commands that read or change the configuration. Reads use the node's
// repository. Changes use a scratch repository, and the difference is committed.
type settingsAPI struct {
	kubo     kubo
	node     *core.IpfsNode
	own      http.Handler // serves reads
	settings Settings
	sync     *link.Method[struct{}, struct{}]
}

// intercept serves commands that read or change the settings, and passes the others to next.
func (s settingsAPI) intercept(next http.Handler) http.Handler {
	read := proxy.WithConsistency(http.HandlerFunc(s.read))
	change := proxy.WithConsistency(http.HandlerFunc(s.change))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case changesSettings(r):
			change.ServeHTTP(w, r)
		case traitsOf(commandOf(r)).settings != settingsUnused:
			read.ServeHTTP(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

const applyProfile = "config/profile/apply"

func (s settingsAPI) read(w http.ResponseWriter, r *http.Request) {
	if err := s.settings.Sync(r.Context()); err != nil {
		writeFailure(w, err)
		return
	}
	s.own.ServeHTTP(w, r)
}

// change runs the command on a scratch repository, commits its changes, and sends its output
// when the other peers have them.
func (s settingsAPI) change(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxSettings))
	if err != nil {
		writeFailure(w, fmt.Errorf("read the request: %w", err))
		return
	}
	if err := checkNesting(r, body); err != nil {
		writeFailure(w, err)
		return
	}
	var done *recording
	if strings.HasPrefix(commandOf(r), "swarm/filters/") {
		// The running node gets its filters from the committed settings, not from the command.
		s.node = ipfs.CopyNode(s.node)
		s.node.Filters = ma.NewFilters()
	}
	changed, err := s.settings.Change(r.Context(), func(repo string) bool {
		done = s.runOn(r, repo, body)
		return !done.failed()
	})
	if err != nil {
		if done == nil {
			done = &recording{}
		}
		if commandOf(r) == "config/replace" && fault.Status(err) == http.StatusForbidden &&
			nodeOf(r.Header.Get("Content-Type"), body) != s.node.Identity.String() {
			err = fmt.Errorf("%w. This configuration is from a node that is down, or not a member; "+
				"start from a new \"config show\"", err)
		}
		done.fail(w, err)
		return
	}
	if changed {
		_, _ = s.sync.CallOthers(r.Context(), struct{}{})
	}
	done.Replay(w)
}

// runOn runs a command on a scratch repository. The output of applying a profile contains the whole
// configuration, so it comes from a dry run on the node's own repository.
func (s settingsAPI) runOn(r *http.Request, repo string, body []byte) *recording {
	replay := func() *http.Request {
		replay := r.Clone(r.Context())
		replay.Body = http.NoBody
		if len(body) > 0 {
			replay.Body = io.NopCloser(bytes.NewReader(body))
		}
		return replay
	}
	done := record(s.kubo.onRepo(repo, s.node), replay())
	if commandOf(r) != applyProfile || done.failed() {
		return done
	}
	query := r.URL.Query()
	query.Set("dry-run", "true")
	return record(s.own, withQuery(replay(), query))
}

// newSync returns the method to which a peer replies once it has the newest settings. Peers that
// miss it sync before their next read of settings.
func newSync(o Options) *link.Method[struct{}, struct{}] {
	return link.NewMethod(o.Peers, "/node/settings", settingsTimeout,
		func(ctx context.Context, none struct{}) (struct{}, error) { return none, o.Settings.Sync(ctx) })
}
