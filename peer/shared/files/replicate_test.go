package files

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

// A change of any size reaches a member, in lists that it accepts.
func TestLargeChangeHasSeveralLists(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	member, contents := r.another(), []string{"one", "two", "three"}
	var cids []cid.Cid
	for _, content := range contents {
		testkit.Must(t, r.blocks.Put(ctx, leaf(content)))
		cids = append(cids, leaf(content).Cid())
	}
	lists, err := r.system("").lists(ctx, cids, 1)
	if err != nil || len(lists) != len(cids) {
		t.Fatalf("%d lists, %v", len(lists), err)
	}
	for i, list := range lists {
		testkit.Must(t, member.system("").accept(ctx, 0, bytes.NewReader(list)))
		if !member.spares(contents[i]) {
			t.Errorf("the member does not protect block %d", i)
		}
	}
}

// toHandler sends requests to a handler, and counts them.
type toHandler struct {
	http.Handler
	requests int
}

func (h *toHandler) RoundTrip(r *http.Request) (*http.Response, error) {
	h.requests++
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

// All other changes wait for a change, even those that would free space. So it asks a full member
// once. An upload that fails with it names the cause.
func TestFullMemberIsAskedOnce(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	member, s := r.another(), r.system("")
	pins, err := ipfs.NewLocalPins(member.opts.Node, reach.Networks(nil))
	testkit.Must(t, err)
	ipfs.NewMaintainer(member.opts.Node, pins, r.opts.Logger).Limit(blocks.Limits{Max: 1})
	transport := &toHandler{Handler: member.Files}
	s.opts.Transport = transport
	testkit.Must(t, r.blocks.Put(ctx, leaf("one")))
	lists, err := s.lists(ctx, []cid.Cid{leaf("one").Cid()}, listBytes)
	testkit.Must(t, err)
	full := s.sendHold(ctx, r.opts.ID, 0, lists[0])
	if !strings.Contains(fmt.Sprint(full), "no room") || transport.requests != 1 {
		t.Errorf("got %v after %d requests", full, transport.requests)
	}

	root, commit, err := r.Join(ctx)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(root, "/uploaded", leaf("one")))
	s.writer.failed = fmt.Errorf("%w: %w", ErrTooFewCopies, full)
	if err := commit(ctx); !errors.Is(err, full) {
		t.Errorf("the upload: got %v", err)
	}
}
