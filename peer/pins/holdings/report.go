package holdings

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// reportTimeout bounds the wait for a member's next record. A member checks a thousand pins in a
// few milliseconds.
const reportTimeout = 10 * time.Second

// report is one member's reply to a query. It is read in the order of the CIDs' bytes.
type report struct {
	id   peer.ID
	name string                  // the member's peer ID as text
	self clusterapi.PinInfoShort // the member's description of itself
	edge bool
	in   *bufio.Reader // the stream of the report's encoded records

	latest   reportRecord // the latest record that was read
	complete bool         // true once the report's final record has been read
	err      error        // why the report ended early
}

// statusOf returns the member's status of a pin. The caller must pass pins in the order of their
// CIDs.
func (r *report) statusOf(pin clusterapi.Pin) (status clusterapi.PinInfoShort,
	fetched pinstatus.Progress) {
	key := pin.Cid.KeyString()
	for r.err == nil && !r.complete && r.latest.key < key {
		r.latest, r.err = readReportRecord(r.in)
		if r.err == nil && r.latest.kind == recordFailed {
			r.err = errors.New(r.latest.Error)
		}
		r.complete = r.latest.kind == recordEnd
	}
	status = r.self
	idle := reconcile.IdleStatus(pin, r.id)
	if r.edge && idle == clusterapi.TrackerStatusPinned {
		idle = clusterapi.TrackerStatusRemote
	}
	switch {
	// If the report has failed, only a holder of the pin gets an error status. A member that is no
	// holder has the status "remote" with or without a report.
	case r.err != nil && idle != clusterapi.TrackerStatusRemote:
		status.Status = clusterapi.TrackerStatusClusterError
		status.TS = time.Now()
		status.Error = r.err.Error()
	case r.err == nil && r.latest.key == key && r.latest.kind == recordDiffers:
		status.Status = r.latest.Status
		status.TS = r.latest.TS
		status.AttemptCount = r.latest.AttemptCount
		status.Error = r.latest.Error
		fetched = r.latest.fetched
	default:
		status.Status = idle
		status.TS = pin.Timestamp
		if status.TS.IsZero() {
			status.TS = time.Now()
		}
	}
	return status, fetched
}

// requestReport returns the report of a member, which may be this peer. After reading the report,
// the caller must cancel ctx, and then call running.Wait.
func (h *Holdings) requestReport(ctx context.Context, id peer.ID, s reconcile.StatusQuery,
	running *sync.WaitGroup) *report {
	r := &report{id: id, name: id.String()}
	feed, err := h.openReport(ctx, id, s, running)
	if err == nil {
		r.in = bufio.NewReader(feed)
		r.self, err = readSelf(r.in)
	}
	if err != nil {
		r.self = h.o.LastKnown(ctx, id)
		r.err = fmt.Errorf("peer %s: %w", id, err)
	}
	return r
}

// openReport returns the stream of a member's encoded report.
func (h *Holdings) openReport(ctx context.Context, id peer.ID, s reconcile.StatusQuery,
	running *sync.WaitGroup) (io.Reader, error) {
	if id == h.o.Host.ID() {
		here, there := io.Pipe()
		context.AfterFunc(ctx, func() { here.CloseWithError(ctx.Err()) })
		running.Go(func() { there.CloseWithError(h.writeOwnReport(ctx, there, s)) })
		return here, nil
	}
	feed, err := h.query.Open(withoutDial(ctx), id, queryRequest{s, request.Pack(ctx)})
	if err != nil {
		return nil, fmt.Errorf("open survey: %w", err)
	}
	return feed, nil
}

// serveQuery writes this peer's report for another member.
func (h *Holdings) serveQuery(ctx context.Context, r queryRequest, to io.Writer) error {
	ctx, span := request.Receive(ctx, r.origin, h.o.Tracer, "survey")
	h.o.Logger.DebugContext(ctx, "asked for the status of pins", "pins", len(r.Cids))
	err := h.writeOwnReport(ctx, to, r.StatusQuery)
	span.Done(err)
	return err
}

// writeOwnReport is writeReport, unless this peer is sick.
func (h *Holdings) writeOwnReport(ctx context.Context, to io.Writer,
	s reconcile.StatusQuery) error {
	if err := h.o.Disks.Err(); err != nil {
		return err
	}
	return writeReport(ctx, to, h.o.Local, s)
}

// writeReport writes this peer's whole report. It blocks while the receiver does not read.
func writeReport(ctx context.Context, to io.Writer, local Local, s reconcile.StatusQuery) error {
	out := bufio.NewWriter(to)
	self, err := appendSelf(nil, local.Self())
	if err != nil {
		return err
	}
	if _, err := out.Write(self); err != nil {
		return err
	}
	var record []byte
	write := func(next reportRecord) error {
		record = next.append(record[:0])
		_, err := out.Write(record)
		return err
	}
	err = local.EachPending(ctx, s, func(info clusterapi.PinInfo, fetched pinstatus.Progress) error {
		return write(reportRecord{recordDiffers, info.Cid.KeyString(), info.PinInfoShort, fetched})
	}, func(c clusterapi.Cid) error {
		if err := write(reportRecord{kind: recordPassed, key: c.KeyString()}); err != nil {
			return err
		}
		return out.Flush()
	})
	last := reportRecord{kind: recordEnd}
	if err != nil {
		last = reportRecord{kind: recordFailed, PinInfoShort: clusterapi.PinInfoShort{Error: err.Error()}}
	}
	if err := write(last); err != nil {
		return err
	}
	return out.Flush()
}
