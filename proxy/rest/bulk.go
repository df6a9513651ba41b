package rest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

const (
	// bulkLine is the maximum length of a line in a bulk request, in bytes.
	bulkLine = 1 << 20
	// bulkLines and bulkBytes are the maximum size of a batch of lines that is committed together.
	bulkLines = 512
	bulkBytes = 1 << 20
	// bulkInFlight is the number of batches that a request runs at a time.
	bulkInFlight = 4
)

// bulkChange is one line of a request. The options of a pin have the names of GET /allocations.
type bulkChange struct {
	Op   string   `json:"op"` // "pin" (default), "amend" or "unpin"
	Cid  givenCID `json:"cid"`
	Mode string   `json:"mode"`
	clusterapi.PinOptions
	Reset pinmerge.Reset `json:"reset"` // for "amend"
	Type  string         `json:"type"`  // "pin" (default)
	ignoredFields
}

// givenCID is a CID, or a URL or path with one.
type givenCID struct{ clusterapi.Cid }

// UnmarshalJSON implements json.Unmarshaler.
func (c *givenCID) UnmarshalJSON(raw []byte) error {
	var text string
	if c.Cid.UnmarshalJSON(raw) == nil {
		return nil
	}
	if err := json.Unmarshal(raw, &text); err != nil {
		return err
	}
	found, err := parse.CID(text)
	if err != nil {
		return err
	}
	c.Cid = clusterapi.NewCid(found)
	return nil
}

// ignoredFields has the fields of GET /allocations that are ignored, because the cluster sets them
// itself.
type ignoredFields struct {
	Allocations json.RawMessage `json:"allocations"`
	MaxDepth    json.RawMessage `json:"max_depth"`
	Reference   json.RawMessage `json:"reference"`
	Timestamp   json.RawMessage `json:"timestamp"`
}

// MayPause reports whether a client may pause for any time within the body of a request. A direct
// client may keep POST /pins open for its next changes, which holds nothing in the meantime.
func MayPause(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Path == "/pins" && !access.ThroughProxy(r)
}

// bulk changes many pins, one per line of the request. It sends the result of a line as soon as its
// change is committed, and keeps reading. A failed line changes nothing and does not end the
// request. Behind a proxy it reads the whole request first, because some proxies stop forwarding a
// request when its response begins.
func (h *handlers) bulk(w http.ResponseWriter, r *http.Request) error {
	if _, err := h.Cluster.Members(r.Context()); err != nil { // outside a cluster all lines fail
		return err
	}
	body := io.Reader(r.Body)
	if access.ThroughProxy(r) {
		var whole upload.Backlog
		defer whole.Close()
		if _, err := io.Copy(&whole, r.Body); err != nil {
			return fmt.Errorf("read the changes: %w", err)
		}
		body = whole.Reader()
	}
	// Writing the first result must not close the request body.
	if err := http.NewResponseController(w).EnableFullDuplex(); err != nil &&
		!errors.Is(err, http.ErrNotSupported) {
		return fmt.Errorf("answer while reading: %w", err)
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	lines := newLineWriter(w)
	batches := start(ctx, bulkInFlight-1, h.runBatches(body)) // the loop below holds one more
	for b := range batches.items {
		<-b.done
		fault.ReportPart(r.Context(), b.errs)
		for i, result := range b.results {
			if !lines.write(result, i == len(b.results)-1) {
				cancel()
			}
		}
	}
	switch {
	case batches.err != nil && lines.sent == 0:
		return batches.err
	case batches.err != nil:
		panic(http.ErrAbortHandler) // lines are missing
	case lines.sent == 0:
		return writeEmpty(w)
	}
	return nil
}

// runBatches emits the batches of a body, and runs each as soon as it is emitted. Batches with a
// common CID run one after the other. The producer ends with the body or the connection.
func (h *handlers) runBatches(body io.Reader) producer[*bulkBatch] {
	return func(ctx context.Context, emit func(*bulkBatch) error) error {
		var recent []*bulkBatch // older batches are done, because emit limits the running ones
		readBulk(body, func(b *bulkBatch) bool {
			for _, earlier := range recent {
				if b.overlaps(earlier) {
					<-earlier.done
				}
			}
			if emit(b) != nil {
				return false
			}
			go b.run(ctx, h.Cluster)
			recent = append(recent[max(0, len(recent)-bulkInFlight):], b)
			return true
		})
		return nil
	}
}

// bulkBatch holds the changes from a run of consecutive lines.
type bulkBatch struct {
	changes       []pins.Change
	resultIndexes []int // the index of each change in results
	results       []api.BulkResult
	errs          []error                 // of the changes, and of the lines that are none
	cids          map[clusterapi.Cid]bool // the CIDs in changes
	bytes         int                     // the total length of the lines
	done          chan struct{}           // closed when the results are complete
}

func newBulkBatch() *bulkBatch {
	return &bulkBatch{cids: make(map[clusterapi.Cid]bool), done: make(chan struct{})}
}

func (b *bulkBatch) overlaps(other *bulkBatch) bool {
	for c := range b.cids {
		if other.cids[c] {
			return true
		}
	}
	return false
}

func (b *bulkBatch) full() bool { return len(b.results) >= bulkLines || b.bytes >= bulkBytes }

func (b *bulkBatch) run(ctx context.Context, pinset Cluster) {
	defer close(b.done)
	var errs []error
	if err := request.Run(ctx, func() error {
		errs = pinset.ChangePins(ctx, b.changes)
		return nil
	}); err != nil {
		errs = slices.Repeat([]error{err}, len(b.changes))
	}
	b.errs = append(b.errs, errs...)
	for i, err := range errs {
		result := &b.results[b.resultIndexes[i]]
		result.Status = http.StatusOK
		if err != nil {
			result.Status = fault.Status(err)
			result.Error = err.Error()
		}
	}
}

func (b *bulkBatch) add(number int, line []byte) {
	result := api.BulkResult{Line: number}
	b.bytes += len(line)
	change, err := parseBulk(line)
	if change.Cid.Defined() {
		result.Cid = change.Cid.String()
	}
	if err != nil {
		b.refuse(result, err)
		return
	}
	op := pinset.UnpinOp(change.Cid.Cid)
	if change.Op != "unpin" {
		op = pinset.PinOp(clusterapi.PinWithOpts(change.Cid.Cid, change.PinOptions))
	}
	b.cids[change.Cid.Cid] = true
	b.changes = append(b.changes,
		pins.Change{Op: op, Amends: change.Op == "amend", Reset: change.Reset})
	b.resultIndexes = append(b.resultIndexes, len(b.results))
	b.results = append(b.results, result)
}

// refuse adds the result of a line that is no valid change.
func (b *bulkBatch) refuse(result api.BulkResult, err error) {
	result.Status, result.Error = http.StatusBadRequest, err.Error()
	b.results = append(b.results, result)
	b.errs = append(b.errs, fault.With(result.Status, err))
}

func parseBulk(line []byte) (bulkChange, error) {
	var change bulkChange
	if err := parse.CheckPinLine(line); err != nil {
		return change, fmt.Errorf("parse change: %w", err)
	}
	if err := fault.DecodeJSON(line, &change); err != nil {
		return change, fmt.Errorf("parse change: %w", err)
	}
	switch {
	case !change.Cid.Defined():
		return change, errors.New("the change has no cid")
	case change.Type != "" && change.Type != clusterapi.DataType.String():
		return change,
			fmt.Errorf("a pin of type %q belongs to another pin and cannot be pinned by itself", change.Type)
	case !slices.Contains([]string{"", "pin", "amend", "unpin"}, change.Op):
		return change, fmt.Errorf("op %q is not pin, amend or unpin", change.Op)
	case len(change.Reset) > 0 && change.Op != "amend":
		return change, errors.New("reset needs the op amend")
	}
	if err := change.Reset.Check(); err != nil {
		return change, err
	}
	change.PinOptions.Mode = clusterapi.PinModeFromString(change.Mode)
	return change, CheckPinOptions(url.Values{"mode": {change.Mode}}, change.PinOptions)
}

// readBulk calls take with each batch, until that returns false. A batch ends when it is full or
// when the client pauses.
func readBulk(body io.Reader, take func(*bulkBatch) bool) {
	in := bufio.NewReaderSize(body, bulkLine)
	batch := newBulkBatch()
	for number := 1; ; number++ {
		line, err := in.ReadSlice('\n')
		switch {
		case errors.Is(err, io.EOF) || err == nil:
			line = bytes.TrimSpace(line)
			if len(line) > 0 {
				batch.add(number, line)
			}
		case errors.Is(err, bufio.ErrBufferFull):
			err = fmt.Errorf("line is longer than %d bytes; the rest was not read", bulkLine)
			fallthrough
		default:
			batch.refuse(api.BulkResult{Line: number}, err)
		}
		if len(batch.results) > 0 && (err != nil || batch.full() || !hasBufferedLine(in)) {
			if !take(batch) {
				return
			}
			batch = newBulkBatch()
		}
		if err != nil {
			return
		}
	}
}

// hasBufferedLine reports whether a whole line is buffered.
func hasBufferedLine(in *bufio.Reader) bool {
	waiting, err := in.Peek(in.Buffered())
	return err == nil && bytes.IndexByte(waiting, '\n') >= 0
}
