package console

import (
	"context"
	"errors"
	"html/template"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// maxForm is the maximum size of most forms without files.
	maxForm = 64 << 10
	// electionTimeout is how long a page waits for a leader. An election takes about a second.
	electionTimeout = 1500 * time.Millisecond
)

// baseHandler is the part of the console that all areas share. It renders pages, and sends requests
// to this peer's APIs on behalf of the user.
type baseHandler struct {
	// templates has the template of each page, by file name without the extension.
	templates   map[string]func() *template.Template
	overview    func(context.Context) (api.Overview, error)
	api         http.Handler // the REST API and the credentials API
	commands    commandRunner
	clock       interface{ Now() time.Time } // returns the cluster's time
	accountName func(id string) string
	sites       Sites
	gateway     Gateway
	hasBuckets  bool // buckets are available, so private uploads are possible
	version     string
	logger      *slog.Logger
}

// call is one request to the console, with its response writer and its parsed input.
type call struct {
	*baseHandler
	w   http.ResponseWriter
	r   *http.Request
	ctx context.Context

	// cluster is the cluster's overview, set by withOverview and withLeader.
	cluster api.Overview
	form    url.Values // the form's fields, set by withForm and withUpload
	upload  *upload    // the form's files, set by withUpload
	err     error      // the error that the page shows
	// logged is set if the guard logs this request's error. The console then does not log it again.
	logged bool
	// the result of each object scan, cached for this request
	objectScans map[*objectScan]objectScanResult
	// the active menu entry; if empty, the request path decides
	section string
	// status is the HTTP status of the page; the status of c.failed overrides it.
	status int
}

// handler serves a page or an action. If it returns an error, it has not written a response.
type handler func(*call) error

// serve converts a console handler to an HTTP handler, which renders any error as an error page.
func (h *baseHandler) serve(handle handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_ = handle.orShow(errorPage)(&call{baseHandler: h, w: w, r: r, ctx: r.Context(),
			status: http.StatusOK}) // there is no error to handle, because errorPage never fails
	}
}

// orShow wraps an action. If the action fails, the returned handler renders the given page with the
// error and the user's input. If that page fails too, the handler returns the action's error. If
// the action returns a prompt, the handler shows the prompt instead.
func (action handler) orShow(page handler) handler {
	return func(c *call) error {
		err := action(c)
		if q, ok := errors.AsType[*prompt](err); ok {
			c.status = q.HTTPStatus()
			return c.show("question", "Before you publish", q)
		}
		c.err = err
		if err != nil && page(c) != nil {
			return err
		}
		return nil
	}
}

func errorPage(c *call) error {
	title, advice := explain(fault.Status(c.err))
	return c.show("error", title, advice)
}

// errorText returns the text of an error. For a quota error it omits the text of wrapping errors.
func errorText(err error) string {
	if quota, ok := errors.AsType[*consensus.QuotaError](err); ok {
		return quota.Error()
	}
	return err.Error()
}

// explain returns the heading of the error page for an HTTP status, and advice for the user.
func explain(status int) (title, advice string) {
	switch status {
	case http.StatusNotFound:
		return "Not found", "Check the address, or search for it in Content."
	case http.StatusUnauthorized:
		return "Not signed in", "Sign in, and try again."
	case http.StatusInsufficientStorage:
		return "Not enough room", "Remove some content, or ask an administrator for more room."
	case http.StatusForbidden:
		return "Not allowed", "Ask an administrator for access."
	case http.StatusMisdirectedRequest:
		return "The console has another address", ""
	case http.StatusTooManyRequests:
		return "Too many attempts", "Wait a minute, and try again."
	case http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return "Not available", "Try again in a moment. The overview shows what is wrong."
	case http.StatusBadRequest, http.StatusConflict:
		return "Request refused", "Go back, correct your input, and try again."
	}
	return "Something went wrong", "Try again. If it still fails, check the log of this peer."
}

// withOverview loads the cluster's overview before it calls a page handler. If the cluster has no
// leader, the page reads this peer's last known state.
func withOverview(page handler) handler {
	return func(c *call) (err error) {
		c.cluster, err = c.overview(c.ctx)
		if err != nil {
			return err
		}
		if c.cluster.Leader == "" {
			c.ctx = consensus.WithStale(c.ctx)
		}
		return page(c)
	}
}

// withLeader wraps a handler that needs a leader, and loads the cluster's overview for it. The
// request fails if no leader appears within electionTimeout; without this check, the wrapped
// handler would wait much longer for a leader.
func withLeader(handle handler) handler {
	return func(c *call) (err error) {
		for begin := time.Now(); ; {
			c.cluster, err = c.overview(c.ctx)
			if err != nil {
				return err
			}
			if c.cluster.Leader != "" {
				return handle(c)
			}
			if time.Since(begin) > electionTimeout || !syncs.Sleep(c.ctx, electionTimeout/8) {
				return noLeader(c.cluster)
			}
		}
	}
}

// noLeader is the error of requests that need a leader while there is none.
func noLeader(o api.Overview) error {
	return fault.Errorf(http.StatusServiceUnavailable, "the cluster has no leader, so this "+
		"is not possible now. %d of %s answer; a leader needs more than half of them", o.Answering(),
		human.Plural(len(o.Peers), "peer"))
}

// withForm parses a form without files before it calls handle.
func withForm(handle handler) handler { return withFormUpTo(maxForm, handle) }

func withFormUpTo(limit int64, handle handler) handler {
	return func(c *call) error {
		c.r.Body = http.MaxBytesReader(nil, c.r.Body, limit)
		err := c.r.ParseForm()
		if _, tooLong := errors.AsType[*http.MaxBytesError](err); tooLong {
			return err
		} else if err != nil {
			return badRequest("cannot read the form: %w", err)
		}
		c.form = c.r.PostForm
		return handle(c)
	}
}

// field returns a field of the form, without surrounding spaces.
func (c *call) field(name string) string { return strings.TrimSpace(c.form.Get(name)) }

// seeOther ends an action with a redirect, so that a reload does not repeat it.
func (c *call) seeOther(to string) error {
	http.Redirect(c.w, c.r, to, http.StatusSeeOther)
	return nil
}

// redirectDone redirects to a page that shows the success notice of an action; see noticeOf.
func (c *call) redirectDone(to, action string) error {
	return c.seeOther(withQuery(to, url.Values{"done": {action}}))
}

// send writes a complete response.
func (c *call) send(status int, contentType, caching string, body []byte) error {
	h := c.w.Header()
	h.Set("Content-Type", contentType)
	h.Set("Cache-Control", caching)
	// With Content-Length, the browser can finish loading the response while its own upload is still
	// running.
	h.Set("Content-Length", strconv.Itoa(len(body)))
	c.w.WriteHeader(status)
	_, _ = c.w.Write(body) // fails only if the browser has disconnected
	return nil
}

// can reports whether the user has the given scopes for a path. Pages use it to offer only
// permitted actions.
func (c *call) can(path string, need access.Scopes) bool {
	user := accounts.IdentityOf(c.ctx)
	return user.Kind == "" || user.May(path, need)
}

// badRequest returns an error with the HTTP status 400.
func badRequest(format string, args ...any) error {
	return fault.Errorf(http.StatusBadRequest, format, args...)
}
