package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"net/url"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/adder"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/pinopts"
	"github.com/underlay/underlay/proxy/upload"
)

// add stores uploaded files on this peer and pins them. Other holders fetch them from here.
func (a *handlers) add(w http.ResponseWriter, r *http.Request) error {
	body := &trackedBody{ReadCloser: r.Body}
	if r.Body != http.NoBody {
		body.ReadCloser = upload.Guard(w, r.Body, a.UploadStall)
		r.Body = body
	}
	reader, err := r.MultipartReader()
	if err != nil {
		return fault.With(http.StatusBadRequest, err)
	}
	params, holders, err := a.prepareAdd(r.Context(), r.URL.Query())
	if err != nil {
		return err
	}
	store := func(ctx context.Context, out chan<- wire.Added) error {
		return body.classify(a.store(ctx, holders, params, reader, out))
	}
	// After an error the rest of the upload is not read.
	w.Header().Set("Connection", "close")
	if params.StreamChannels && upload.Streams(r) {
		setAddHeaders(w, params)
		relay := upload.NewRelay(w)
		defer relay.Close()
		return writeStream(a, relay, r, store, keep)
	}
	// The response is held back until the upload completes, so an error can still set the status.
	// Some proxies stop forwarding a request when its response begins.
	held := heldResponse{list: !params.StreamChannels}
	defer held.body.Close()
	if err := errors.Join(pump(r.Context(), store, held.add), held.end()); err != nil {
		return err
	}
	upload.Drain(r.Body)
	setAddHeaders(w, params)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusOK)
	_, _ = held.body.WriteTo(w) // fails if the client has disconnected
	return nil
}

// prepareAdd parses the options of an upload and chooses its holders.
func (a *handlers) prepareAdd(ctx context.Context,
	options url.Values) (api.AddParams, []peer.ID, error) {
	params, err := addParams(options, a.Cluster.Now())
	if err != nil {
		return params, nil, err
	}
	holders, err := a.Cluster.Place(ctx, params.PinOptions)
	return params, holders, err
}

// setAddHeaders sets the headers of a response to POST /add.
func setAddHeaders(w http.ResponseWriter, p api.AddParams) {
	w.Header().Set("Cache-Control", "no-cache")
	if p.StreamChannels {
		w.Header().Set("X-Chunked-Output", "1")
		w.Header().Set("Trailer", fault.StreamError)
	}
}

// store stores an upload, pins its roots, and waits until enough peers hold them. It sends a
// description of each file and folder.
func (a *handlers) store(ctx context.Context, holders []peer.ID, p api.AddParams,
	reader *multipart.Reader, out chan<- wire.Added) error {
	files, err := files.NewFileFromPartReader(reader, "multipart/form-data")
	if err != nil {
		return badRequest("read the upload: %w", err)
	}
	defer files.Close()
	p.Mode = api.PinModeRecursive
	target := a.newUpload(ctx, p, holders)
	defer target.Close()
	var roots []api.AddedOutput
	if p.Format == "car" {
		roots, err = storeCARs(ctx, target, files)
	} else {
		err = storeFiles(ctx, target, p, files, out)
	}
	if err == nil {
		err = target.finish(ctx)
	}
	for _, o := range roots {
		if err == nil {
			err = deliver.To(ctx, out, wire.Added{AddedOutput: o, Incomplete: target.incomplete[o.Cid]})
		}
	}
	return err
}

// storeFiles stores files and folders as UnixFS.
func storeFiles(ctx context.Context, target *uploaded, p api.AddParams, files files.Directory,
	out chan<- wire.Added) error {
	made := make(chan api.AddedOutput, buffer)
	roots := roots{wanted: !p.Wrap, names: make(map[api.Cid]string)}
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		for o := range made {
			roots.note(o)
			_ = deliver.To(ctx, out, wire.Added{AddedOutput: o}) // the adder waits for this loop
		}
	}()
	root, err := adder.New(target, p, made).FromFiles(ctx, files)
	<-sent
	// The adder returns only the last of several roots.
	target.roots, target.names = append(roots.without(root), root), roots.names
	if p.Wrap {
		roots.names[root] = roots.title()
	}
	return err
}

// trackedBody is a request body that records whether it has ended.
type trackedBody struct {
	io.ReadCloser
	ended bool
}

// classify marks errors of the body as errors of the client.
func (b *trackedBody) classify(err error) error {
	if _, ok := errors.AsType[textproto.ProtocolError](err); ok {
		return badRequest("read the upload: %w", err)
	}
	if b.ended && (errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)) {
		return badRequest("the upload ends in the middle: %w", err)
	}
	return err
}

func (b *trackedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.ended = b.ended || errors.Is(err, io.EOF)
	return n, err
}

// addParams parses and checks the options of an upload. now is the time at which pins end.
func addParams(q url.Values, now time.Time) (api.AddParams, error) {
	if err := pinopts.PlainTimes(q, now); err != nil {
		return api.AddParams{}, err
	}
	p, err := api.AddParamsFromQuery(q)
	if err != nil {
		return p, fault.With(http.StatusBadRequest, err)
	}
	if err := pinopts.Check(q, p.PinOptions); err != nil {
		return p, fault.With(http.StatusBadRequest, err)
	}
	if p.NoCopy {
		return p, badRequest("parameter nocopy invalid: peers always store a copy of pinned files")
	}
	if p.Shard {
		return p, badRequest("parameter shard invalid: no IPFS client can read sharded content; leave " +
			"it out")
	}
	if p.Format == "car" {
		if p.Wrap {
			return p, badRequest("a CAR file cannot be wrapped with a directory")
		}
		return p, nil
	}
	if _, err := chunk.FromString(bytes.NewReader(nil), p.Chunker); err != nil {
		return p, badRequest("parameter chunker invalid: %w", err)
	}
	prefix, err := merkledag.PrefixForCidVersion(p.CidVersion)
	if err != nil {
		return p, badRequest("parameter cid-version invalid: %w", err)
	}
	code, known := multihash.Names[strings.ToLower(p.HashFun)]
	if !known {
		return p, badRequest("parameter hash invalid: %q is not a known hash function", p.HashFun)
	}
	prefix.MhType, prefix.MhLength = code, -1
	if _, err := prefix.Sum(nil); err != nil {
		return p, badRequest("parameter hash invalid: %q in CID version %d: %w", p.HashFun,
			p.CidVersion, err)
	}
	return p, nil
}

// roots collects the roots of an upload from the output of the adder.
type roots struct {
	wanted bool // false: only their names are
	cids   []api.Cid
	names  map[api.Cid]string
	first  string // the first name
	count  int    // the number of names
}

// note adds an object if it is a root. Names of others have a slash.
func (l *roots) note(o api.AddedOutput) {
	if !o.Cid.Defined() || strings.Contains(o.Name, "/") {
		return
	}
	if l.wanted {
		l.cids = append(l.cids, o.Cid)
	}
	if o.Name == "" { // the wrapping folder
		return
	}
	l.names[o.Cid] = o.Name
	if l.count++; l.count == 1 {
		l.first = o.Name
	}
}

// title returns a name for the wrapping folder.
func (l *roots) title() string {
	if l.count > 1 {
		return fmt.Sprintf("%s and %d more", l.first, l.count-1)
	}
	return l.first
}

// without returns the other roots, without duplicates.
func (l *roots) without(root api.Cid) []api.Cid {
	seen := map[api.Cid]bool{root: true}
	var others []api.Cid
	for _, c := range l.cids {
		if !seen[c] {
			seen[c] = true
			others = append(others, c)
		}
	}
	return others
}

// heldResponse holds back a response to POST /add, as lines or as one list.
type heldResponse struct {
	list bool
	body upload.Backlog
	n    int
	err  error
}

func (h *heldResponse) add(o wire.Added, _ bool) {
	if h.err != nil {
		return
	}
	line, err := json.Marshal(o)
	switch {
	case !h.list:
		line = append(line, '\n')
	case h.n == 0:
		line = append([]byte{'['}, line...)
	default:
		line = append([]byte{','}, line...)
	}
	if err == nil {
		_, err = h.body.Write(line)
	}
	h.n, h.err = h.n+1, err
}

// end completes the response. It returns the first error of all writes.
func (h *heldResponse) end() error {
	if h.list && h.err == nil {
		_, h.err = h.body.Write([]byte("]\n"))
	}
	return h.err
}
