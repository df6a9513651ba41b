package pinservice

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/fault"
)

// This file serves upload links on the public gateway.

// maxFailedTries bounds the uploads of one link that leave blocks on a peer without a request.
const maxFailedTries = 5

var errUploadGone = refuse(http.StatusGone,
	"this link was used already, and its upload has been removed; ask for a new link")

// publicError is an error whose text visitors may see.
type publicError struct{ error }

// Unwrap returns the error with its status.
func (e publicError) Unwrap() error { return e.error }

// refuse returns a publicError with a status.
func refuse(status int, format string, args ...any) error {
	return publicError{fault.Errorf(status, format, args...)}
}

// repeatedUpload is the response to the second use of a link.
type repeatedUpload struct {
	PinStatus
	fault.PinningError
}

// serveLink serves gatewayconf.UploadPath.
func (s *Service) serveLink(w http.ResponseWriter, r *http.Request) {
	made, repeated, err := s.useLink(w, r)
	switch {
	case err != nil:
		s.refuseVisitor(w, r, err)
	case repeated:
		response := repeatedUpload{PinStatus: statusOfUpload(made)}
		response.Error.Reason = "CONFLICT"
		response.Error.Details = errSpentLink.Error() + "; this is its first upload"
		fault.WriteJSON(w, http.StatusConflict, response)
	default:
		fault.WriteJSON(w, http.StatusOK, statusOfUpload(made))
	}
}

// refuseVisitor sends an error without the names of accounts and peers. The status is never 409,
// which says that the first upload of the link is safe.
func (s *Service) refuseVisitor(w http.ResponseWriter, r *http.Request, err error) {
	if errors.As(err, new(*consensus.QuotaError)) {
		fault.WritePinning(w, http.StatusInsufficientStorage, reasonOverQuota,
			"the file exceeds the quota of this application")
		return
	}
	status := fault.Log(s.logger, "upload through a link failed", r, err)
	text := "the upload has failed, or is not safe yet; send it again"
	switch public, ok := errors.AsType[publicError](err); {
	case ok:
		text = public.Error()
	case errors.Is(err, accounts.ErrCredentialEnded):
		text = accounts.ErrCredentialEnded.Error()
	case status == http.StatusInsufficientStorage:
		text = "the cluster has no room for the file"
	case status < http.StatusInternalServerError:
		status = http.StatusServiceUnavailable
	}
	if status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", fault.RetryAfter)
	}
	fault.WritePinning(w, status, "", text)
}

// useLink checks the link of a request, and returns the link's upload when enough peers hold it.
// repeated is true if an earlier request has made that upload.
func (s *Service) useLink(w http.ResponseWriter, r *http.Request) (made request, repeated bool,
	err error) {
	if r.Method != http.MethodPost {
		return made, false, publicError{fault.NotAllowed(w, r, []string{"POST", "OPTIONS"})}
	}
	l, err := s.links.open(r.Context(), r.URL.Query().Get(tokenParameter))
	if err != nil {
		return made, false, err
	}
	ctx, end, err := s.accounts.ActFor(r, l.Credential, uploadRow())
	if err != nil {
		return made, false, err
	}
	defer func() {
		if end() && err != nil {
			err = accounts.ErrCredentialEnded
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, l.deadline().Sub(s.links.now()))
	defer cancel()
	r = r.WithContext(ctx)
	r.Body = cancelableBody{r.Body, ctx}
	// Read the quota before the mark. If it includes the first upload, the mark is then seen too.
	room, noRoom := s.state.RoomForPin(consensus.WithStale(ctx), authz.OwnerOf(ctx))
	mark, err := s.links.marks.Get(consensus.WithStale(ctx), l.markID())
	if err != nil {
		return made, false, err
	}
	if mark.Revision == 0 {
		if !s.links.now().Before(l.Expires) {
			return made, false, errExpiredLink
		}
		if noRoom != nil {
			return made, false, noRoom
		}
		made, await, err := s.tryLink(w, r, l, room)
		if err == nil {
			return made, false, await(ctx)
		}
		if !errors.Is(err, errSpentLink) {
			return made, false, err
		}
	}
	made, err = s.awaitFirstUpload(w, r, l, mark.Revision != 0)
	return made, true, err
}

// cancelableBody is a body that ends with a context. The gateway limits only its pauses.
type cancelableBody struct {
	io.ReadCloser
	ctx context.Context
}

// Read implements io.Reader.
func (b cancelableBody) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.ReadCloser.Read(p)
}

// tryLink is receiver.receive for a link, within the bounds for its tries and for memory.
func (s *Service) tryLink(w http.ResponseWriter, r *http.Request, l link,
	room uint64) (made request, await func(context.Context) error, err error) {
	u := &receiver{Service: s, meta: l.Meta, types: l.Types, maxBytes: l.MaxBytes, room: room,
		spend: func(d *draft, made request) error { return s.links.spend(d, l, made) }}
	if err := u.checkLength(r); err != nil {
		return made, nil, err
	}
	end, err := s.tries.begin(l, s.links.now())
	if err != nil {
		return made, nil, err
	}
	defer func() { end(err != nil && u.hasStored) }()
	s.budget.ServeVisitor(w, r,
		func(_ http.ResponseWriter, r *http.Request) { made, await, err = u.receive(r) },
		func(_ http.ResponseWriter, _ *http.Request, status int, _ error) {
			err = refuse(status, "this peer is busy with other uploads; send the file again")
		})
	return made, await, err
}

// awaitFirstUpload returns the upload of a spent link, when enough peers hold it. hasBody says that
// the body of the request is unread.
func (s *Service) awaitFirstUpload(w http.ResponseWriter, r *http.Request, l link,
	hasBody bool) (request, error) {
	ctx := r.Context()
	first, err := s.firstUpload(consensus.WithStale(ctx), l)
	if err != nil {
		return request{}, err
	}
	if hasBody {
		found, err := s.summaries(ctx, []clusterapi.Cid{first.pin.Cid})
		if err != nil {
			return request{}, err
		}
		// The peer of the first upload may have died with the only copy. This try cannot commit, but
		// the holders can fetch its blocks.
		if found[0].Pinned && !found[0].Safe() {
			_, _, _ = s.tryLink(w, r, l, math.MaxUint64)
		}
		// Many clients read no response before they have sent their body. That counts as a running
		// try, or one link could hold any number of connections.
		if end, err := s.tries.begin(l, s.links.now()); err == nil {
			_, _ = io.CopyN(io.Discard, r.Body, int64(min(l.MaxBytes+2*formOverhead, math.MaxInt64)))
			end(false)
		}
	}
	err = s.writes.AwaitClaim(ctx, first.pin.Cid, first.owner())
	if errors.Is(err, state.ErrNotFound) {
		err = errUploadGone
	}
	return first.request, err
}

// firstUpload returns the request that the mark of a spent link names.
func (s *Service) firstUpload(ctx context.Context, l link) (record, error) {
	mark, err := s.links.marks.Get(ctx, l.markID())
	if err != nil {
		return record{}, err
	}
	id, ok := parseRequestID(string(mark.Value))
	if !ok {
		return record{}, fmt.Errorf("%w: the mark of a spent link", consensus.ErrCorrupt)
	}
	first, err := s.find(ctx, id)
	if errors.Is(err, errNoRequest) {
		err = errUploadGone
	}
	return first, err
}

// tryCounter bounds the tries of each link on this peer. Its zero value is ready for concurrent
// use.
type tryCounter struct {
	mu        sync.Mutex
	byLink    map[string]*linkTries // the links with a running or a failed try
	nextPrune time.Time
}

type linkTries struct {
	running bool
	failed  int
	expires time.Time
}

// begin admits one try of a link. The caller must call end, and say whether the try has failed and
// left blocks.
func (c *tryCounter) begin(l link, now time.Time) (end func(failed bool), _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byLink == nil {
		c.byLink = make(map[string]*linkTries)
	}
	if now.After(c.nextPrune) {
		c.nextPrune = now.Add(time.Minute)
		maps.DeleteFunc(c.byLink, func(_ string, t *linkTries) bool {
			return !t.running && now.After(t.expires)
		})
	}
	t := c.byLink[l.ID]
	switch {
	case t == nil:
		t = &linkTries{expires: l.deadline()}
		c.byLink[l.ID] = t
	case t.running:
		return nil, refuse(http.StatusTooManyRequests,
			"another upload with this link is running; wait for its end")
	case t.failed >= maxFailedTries:
		return nil, refuse(http.StatusGone, "too many uploads with this link have failed; ask for a "+
			"new link")
	}
	t.running = true
	return func(failed bool) {
		c.mu.Lock()
		defer c.mu.Unlock()
		t.running = false
		if failed {
			t.failed++
		}
		if t.failed == 0 {
			delete(c.byLink, l.ID)
		}
	}, nil
}
