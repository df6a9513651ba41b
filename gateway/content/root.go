package content

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/headerhook"
)

// Root is the start of the content that a request asks for. At most one of Block and Record is set.
type Root struct {
	Text   string // the CID that the path resolves to, in any spelling, or the name of a Record
	Block  bool   // the request is for the block with this CID, and for nothing else
	Record bool   // the request is for the IPNS record of this name
	Cached bool   // the response is in memory, and the request must not wait
}

// Admission has the terms on which a request gets its root.
type Admission struct {
	HeldOnly bool              // content outside the cluster gets 404, without a search
	Mark     func(http.Header) // changes the header of the response last; may be nil
}

// admit returns the refusal of a request, or applies its Admission.
func (cr *contentRequest) admit(root Root) error {
	if cr.o.Admit == nil {
		return nil
	}
	terms, err := cr.o.Admit(cr.r, root)
	if err != nil {
		return err
	}
	cr.origin.HeldOnly = cr.origin.HeldOnly || terms.HeldOnly
	if terms.Mark != nil {
		cr.hook = headerhook.New(cr.w, terms.Mark)
		cr.w = cr.hook
	}
	return nil
}

// admitCached is admit for ServeCached, which has resolved the name in contentPath, if any.
func (cr *contentRequest) admitCached(contentPath string) error {
	if cr.root != nil {
		return cr.admit(Root{Text: cr.root[1], Cached: true})
	}
	text, _, _ := strings.Cut(strings.TrimPrefix(contentPath, "/ipfs/"), "/")
	return cr.admit(Root{Text: text, Cached: true})
}

// serveRecord serves the IPNS record of a name.
func (cr *contentRequest) serveRecord() error {
	if err := cr.admit(Root{Text: cr.path.Segments()[1], Record: true}); err != nil {
		return err
	}
	return cr.serveWithBoxo()
}

// findRoot resolves the request's path, and checks that the request may get its root.
func (cr *contentRequest) findRoot() error {
	onlyCached := strings.Contains(cr.r.Header.Get("Cache-Control"), "only-if-cached")
	notCached := func() error {
		return refuse(http.StatusPreconditionFailed, "%q not in local datastore", cr.path)
	}
	if err := cr.resolve(); err != nil && onlyCached {
		return notCached()
	} else if err != nil {
		return fmt.Errorf("failed to resolve %s: %w", cr.path, err)
	}
	if err := checkHash(cr.target.RootCid()); err != nil {
		return err
	}
	err := cr.admit(Root{Text: cr.root[1], Block: cr.wantsBlock() && !cr.path.Mutable()})
	if err != nil || !onlyCached && !cr.origin.HeldOnly {
		return err
	}
	switch held, err := cr.isInCluster(); {
	case held || err != nil:
		return err
	case onlyCached:
		return notCached()
	}
	return refuse(http.StatusNotFound, "the cluster does not hold %s", cr.path)
}

// isInCluster reports whether the cluster holds the path and the first block at its end. Clients
// see all peers as one gateway, so that counts as cached. It returns an error if a stored block
// cannot be read now.
func (cr *contentRequest) isInCluster() (bool, error) {
	defer cr.meter.observeCall("IsCached", time.Now(), nil)
	_, first, err := cr.o.ClusterBackend.GetBlock(cr.o.ForBlocks(cr.r.Context()), cr.target)
	if err != nil && statusOf(err) == http.StatusServiceUnavailable {
		return false, err
	}
	return err == nil && first.Close() == nil, nil
}

// checkHash refuses a CID whose hash no IPFS node accepts, such as an overlong inline block.
func checkHash(c cid.Cid) error {
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, c); err != nil {
		return refuse(http.StatusBadRequest, "this gateway does not accept the hash of a CID: %w", err)
	}
	return nil
}
