package rest

import (
	"bufio"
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

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

// add stores uploaded files on this peer and pins them. Other holders fetch them from here.
func (h *handlers) add(w http.ResponseWriter, r *http.Request) error {
	body := &trackedBody{ReadCloser: r.Body}
	if r.Body != http.NoBody {
		r.Body = body
	}
	reader, err := r.MultipartReader()
	if err != nil {
		return fault.With(http.StatusBadRequest, err)
	}
	u, err := newUpload(r.Context(), h.Cluster, r.URL.Query())
	if err != nil {
		return err
	}
	u.merge = true
	if u.nameRoots, err = BoolParam(r, "name-roots"); err != nil {
		return err
	}
	store := func(ctx context.Context, emit func(api.Added) error) error {
		if u.params.NoPin && h.Announcements != nil {
			ctx = h.Announcements.Unpinned(ctx)
		}
		return body.classify(u.store(ctx, reader, emit))
	}
	// After an error the rest of the upload is not read.
	w.Header().Set("Connection", "close")
	if u.params.StreamChannels && upload.CanStream(r) {
		setAddHeaders(w, u.params)
		relay := upload.NewRelay(w)
		defer relay.Close()
		return Stream(h.Logger, relay, r, store)
	}
	// The response is held back until the upload completes, so an error can still set the status.
	// Some proxies stop forwarding a request when its response begins.
	var held upload.Backlog
	defer held.Close()
	if err := writeAdded(r.Context(), &held, store, !u.params.StreamChannels); err != nil {
		return err
	}
	upload.Drain(r.Body)
	setAddHeaders(w, u.params)
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusOK)
	_, _ = held.WriteTo(w) // fails if the client has disconnected
	return nil
}

// writeAdded runs store and writes its output, as JSON lines or as one list.
func writeAdded(ctx context.Context, to io.Writer, store producer[api.Added], list bool) error {
	prefix := ""
	separator := "\n"
	end := "\n"
	if list {
		prefix = "["
		separator = ","
		end = "]\n"
	}
	out := bufio.NewWriter(to) // Flush returns the first error
	err := store(ctx, func(o api.Added) error {
		text, err := json.Marshal(o)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "%s%s", prefix, text)
		prefix = separator
		return nil
	})
	fmt.Fprint(out, end)
	return errors.Join(err, out.Flush())
}

// setAddHeaders sets the headers of a response to POST /add.
func setAddHeaders(w http.ResponseWriter, p clusterapi.AddParams) {
	w.Header().Set("Cache-Control", "no-cache")
	if p.StreamChannels {
		w.Header().Set("X-Chunked-Output", "1")
		w.Header().Set("Trailer", fault.StreamError)
	}
}

// trackedBody is a request body that records whether it has ended.
type trackedBody struct {
	io.ReadCloser
	ended bool
}

// classify marks errors in the request body as client errors.
func (b *trackedBody) classify(err error) error {
	if fault.Status(err) == http.StatusBadRequest {
		return err // it is already a client error
	}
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

// addParams parses and checks the options of an upload. Expiry times are relative to now.
func addParams(q url.Values, now time.Time) (clusterapi.AddParams, error) {
	if err := NormalizeExpiry(q, now); err != nil {
		return clusterapi.AddParams{}, err
	}
	p, err := clusterapi.AddParamsFromQuery(q)
	if err != nil {
		return p, fault.With(http.StatusBadRequest, err)
	}
	if err := CheckPinOptions(q, p.PinOptions); err != nil {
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
	_, err = prefixOf(p)
	return p, err
}

// prefixOf returns the form of the CIDs of an upload.
func prefixOf(p clusterapi.AddParams) (cid.Prefix, error) {
	prefix, err := merkledag.PrefixForCidVersion(p.CidVersion)
	if err != nil {
		return prefix, badRequest("parameter cid-version invalid: %w", err)
	}
	code, known := multihash.Names[strings.ToLower(p.HashFun)]
	if !known {
		return prefix, badRequest("parameter hash invalid: %q is not a known hash function", p.HashFun)
	}
	prefix.MhType = code
	prefix.MhLength = -1
	if _, err := prefix.Sum(nil); err != nil {
		return prefix, badRequest("parameter hash invalid: %q in CID version %d: %w", p.HashFun,
			p.CidVersion, err)
	}
	return prefix, nil
}

// Adder adds files like POST /add, for code in the same process. It is safe for concurrent use.
type Adder struct{ cluster Cluster }

// NewAdder returns an adder. It only uses the option Cluster.
func NewAdder(c Cluster) *Adder { return &Adder{c} }

// Add adds the files of a form. The options are the parameters of POST /add, but an unnamed pin is
// named after its file or folder. Add calls stored for each stored file and folder. They are pinned
// only if Add returns nil. [fault.Status] maps its errors to a status. For merge see [pins.Write].
func (a *Adder) Add(ctx context.Context, options url.Values, merge bool, form *multipart.Reader,
	stored func(clusterapi.AddedOutput)) error {
	u, err := newUpload(ctx, a.cluster, options)
	if err != nil {
		return err
	}
	u.nameRoots, u.inherits, u.merge = true, true, merge
	return u.store(ctx, form, func(o api.Added) error {
		stored(o.AddedOutput)
		return nil
	})
}
