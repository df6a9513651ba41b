package pinservice

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/ipfs/cidprofile"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// maxEqualUploads bounds the requests of an account for the CID of an upload. All claims on a CID
// are in one record, which each of its commits rewrites.
const maxEqualUploads = 1000

// uploadRow is the access row of an upload, with a credential or with a link.
func uploadRow() access.Row {
	return access.Row{Needs: access.Add, On: "content", Audited: true, Frequent: true}
}

// uploadRoutes returns the routes that the specification does not have, with Path in front.
func (s *Service) uploadRoutes() []access.Route {
	return []access.Route{
		{Pattern: "POST /psa/uploads", Row: uploadRow(), Handle: fault.JSON(http.StatusOK, s.postUpload)},
		{Pattern: "POST /psa/uploads/links", Row: access.Row{Needs: access.Add, On: "upload links"},
			Handle: fault.JSON(http.StatusOK, s.postLink)},
	}
}

// handleUploads adds uploadRoutes to the router of Handler.
func (s *Service) handleUploads(mux *http.ServeMux) {
	for _, route := range s.uploadRoutes() {
		_, path, _ := strings.Cut(route.Pattern, Path)
		mux.Handle("POST "+path, s.withErrors(route.Handle))
		mux.Handle(path, s.withErrors(refuseMethod("POST")))
	}
}

// postUpload stores the file of a caller with a credential. As for an add, the commit checks the
// room in the quota, because content that the account has already needs none.
func (s *Service) postUpload(r *http.Request) (any, error) {
	u := &receiver{Service: s, maxBytes: math.MaxUint64, room: math.MaxUint64}
	if err := u.parseQuery(r); err != nil {
		return nil, err
	}
	if err := u.checkLength(r); err != nil {
		return nil, err
	}
	made, await, err := u.receive(r)
	if err != nil {
		return nil, err
	}
	return statusOfUpload(made), await(r.Context())
}

// statusOfUpload returns the response to an upload whose content is held. It has no delegates,
// because visitors need not know the addresses of the nodes.
func statusOfUpload(made request) PinStatus {
	id, created := record{request: made}.shown()
	return PinStatus{RequestID: id, Status: statusPinned, Created: created, Pin: made.pin,
		Delegates: []clusterapi.Multiaddr{}}
}

// isUpload reports whether a request has the metadata of an upload. An application may use one of
// these keys for its own requests.
func (r request) isUpload() bool {
	return r.pin.Meta[api.MetaUploadType] != "" && r.pin.Meta[api.MetaUploadSize] != ""
}

// checkUploadMeta refuses metadata to which an upload cannot add its own two items.
func checkUploadMeta(meta map[string]string) error {
	for _, key := range []string{api.MetaUploadSize, api.MetaUploadType} {
		if _, has := meta[key]; has {
			return badField("meta", "the upload itself sets %s; choose another key", key)
		}
	}
	if len(meta) > maxMeta-2 {
		return badField("meta", "%d items, at most %d", len(meta), maxMeta-2)
	}
	return nil
}

// receiver stores one uploaded file, and commits its request.
type receiver struct {
	*Service
	name     string // empty: the name of the file
	meta     map[string]string
	types    []string // empty: all
	maxBytes uint64
	room     uint64 // for a link, the bytes that are left in the account's quota
	// spend, unless nil, adds the mark of a link to the commit.
	spend func(*draft, request) error

	hasStored bool // the upload may have left blocks
}

// parseQuery reads the parameters of POST /uploads.
func (u *receiver) parseQuery(r *http.Request) error {
	if err := fault.CheckURL(r); err != nil {
		return err
	}
	if n := len(r.URL.RawQuery); n > maxBody {
		return badField("query", "%d bytes, at most %d", n, maxBody)
	}
	u.meta = make(map[string]string)
	for name, values := range r.URL.Query() {
		switch key, isMeta := strings.CutPrefix(name, "meta-"); {
		case isMeta && key != "":
			u.meta[key] = values[0]
		case name == "name":
			u.name = values[0]
		default:
			return badField("query", "unknown parameter %q; an upload takes name and meta-KEY", name)
		}
	}
	if n := utf8.RuneCountInString(u.name); n > maxName {
		return badField("name", "%d characters, at most %d", n, maxName)
	}
	return checkUploadMeta(u.meta)
}

// checkLength refuses a request whose length shows that its file is too large.
func (u *receiver) checkLength(r *http.Request) error {
	return u.checkSize(r.Context(), uint64(max(0, r.ContentLength-2*formOverhead)))
}

// checkSize refuses a file that has at least this size.
func (u *receiver) checkSize(ctx context.Context, size uint64) error {
	switch {
	case size > u.maxBytes:
		return refuse(http.StatusRequestEntityTooLarge, "the file is larger than the link's %d bytes",
			u.maxBytes)
	case size > u.room:
		return u.state.Quotas.OverBytes(authz.OwnerOf(ctx), size)
	}
	return cmp.Or(u.state.Quotas.CheckSize(authz.OwnerOf(ctx), size), ctx.Err())
}

// receive stores the file in a request's body, and commits it. await waits for the holders that an
// acknowledgement needs. No other member learns of the blocks before the commit, unless this peer
// has no space for them.
func (u *receiver) receive(r *http.Request) (made request, await func(context.Context) error,
	err error) {
	ctx, w, dag := u.writes.BeginUpload(r.Context(), pins.WriteOptions{Protect: true, Spill: true})
	defer w.End()
	pin, err := u.store(ctx, r, dag)
	if err != nil {
		return made, nil, err
	}
	who := authz.OwnerOf(ctx)
	await, err = u.writes.CommitUpload(ctx, w, pin.Cid,
		func(ctx context.Context, w pins.Write) (string, []pinset.Op, error) {
			made = request{newRequestID(time.Now()), who.Name, pin}
			d := &draft{Service: u.Service, ctx: ctx, payer: who, write: w, receiver: u.self}
			ops, err := d.decide(func(d *draft) error { return u.build(d, made) })
			return made.owner(), ops, err
		})
	if err != nil {
		return made, nil, fmt.Errorf("commit the upload of %s: %w", pin.Cid, err)
	}
	return made, await, nil
}

// store stores the blocks of the file, and returns its pin. It judges the type first.
func (u *receiver) store(ctx context.Context, r *http.Request, dag ipld.DAGService) (Pin, error) {
	file, err := openFormFile(r, func(size uint64) error { return u.checkSize(ctx, size) })
	if err != nil {
		return Pin{}, err
	}
	content := bufio.NewReaderSize(file, sniffedBytes)
	start, err := content.Peek(sniffedBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return Pin{}, err
	}
	kind, err := detectType(start, u.types)
	if err != nil {
		return Pin{}, err
	}
	profile, err := cidprofile.Named(api.CIDProfile2025)
	if err != nil {
		return Pin{}, err
	}
	blocks := allowedBlocks{ipld.NewBufferedDAG(ctx, dag), u}
	root, err := cidprofile.Importer{Profile: profile, DAG: blocks}.Add(ctx, "",
		files.NewReaderFile(content))
	if err == nil {
		err = blocks.Commit()
	}
	if err != nil {
		return Pin{}, fmt.Errorf("store the upload: %w", err)
	}
	pin := Pin{Cid: clusterapi.NewCid(root.Cid()), Name: u.name, Meta: map[string]string{
		api.MetaUploadSize: strconv.FormatUint(file.size, 10), api.MetaUploadType: kind}}
	if pin.Name == "" {
		pin.Name = file.name
	}
	maps.Copy(pin.Meta, u.meta)
	return pin, nil
}

// allowedBlocks stores the blocks of an upload, up to the first denied one.
type allowedBlocks struct {
	*ipld.BufferedDAG
	upload *receiver
}

// Add implements ipld.DAGService.
func (b allowedBlocks) Add(ctx context.Context, node ipld.Node) error {
	if b.upload.denies(node.Cid()) {
		return refuse(http.StatusUnavailableForLegalReasons, "the operators do not accept this file")
	}
	b.upload.hasStored = true
	return b.BufferedDAG.Add(ctx, node)
}

// build adds the request of an upload to a draft.
func (u *receiver) build(d *draft, made request) error {
	if u.spend != nil {
		if err := u.spend(d, made); err != nil {
			return err
		}
	}
	cd, err := d.forCID(made.pin.Cid)
	if err != nil {
		return err
	}
	equal := 0
	for _, c := range cd.Claims {
		if isRequest(c) && authz.AccountOf(c) == made.account {
			equal++
		}
	}
	if equal >= u.maxEqual {
		return publicError{httperr.Refusal(http.StatusInsufficientStorage, fmt.Errorf(
			"the account has this file %d times already; delete some of its requests", equal))}
	}
	return d.add(made)
}
