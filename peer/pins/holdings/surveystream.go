package holdings

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// surveyTimeout bounds the wait for a member's next record. A member checks a thousand pins in a
// few milliseconds.
const surveyTimeout = 10 * time.Second

// open sends a question to another member. The reply is read from the stream, which ends with ctx.
func (h *Holdings) open(ctx context.Context, id peer.ID, over protocol.ID,
	question []byte) (network.Stream, error) {
	stream, err := h.o.Host.NewStream(network.WithNoDial(ctx, "members stay connected"), id, over)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = stream.Reset() })
	if err = stream.SetWriteDeadline(time.Now().Add(surveyTimeout)); err == nil {
		_, err = stream.Write(question)
	}
	return stream, err
}

// askSurvey returns the answer of a member, which may be this peer. The caller must cancel ctx, and
// then wait for running.
func (h *Holdings) askSurvey(ctx context.Context, id peer.ID, s reconcile.Survey,
	running *sync.WaitGroup) *report {
	a := &report{id: id, name: id.String()}
	var err error
	if id == h.o.Host.ID() {
		here, there := io.Pipe()
		context.AfterFunc(ctx, func() { here.CloseWithError(ctx.Err()) })
		running.Go(func() { there.CloseWithError(writeSurvey(ctx, there, h.o.Local, s)) })
		a.in = bufio.NewReader(here)
	} else {
		var from surveyReader
		question := appendText(appendSurvey(nil, s), request.Pack(ctx))
		from.Stream, err = h.open(ctx, id, surveyProtocol, question)
		if err != nil {
			err = fmt.Errorf("open survey: %w", err)
		}
		a.in = bufio.NewReader(from)
	}
	if err == nil {
		a.self, err = readSelf(a.in)
	}
	if err != nil {
		a.self = h.o.LastKnown(ctx, id)
		a.err = fmt.Errorf("peer %s: %w", id, err)
	}
	return a
}

// surveyReader limits each read to surveyTimeout.
type surveyReader struct{ network.Stream }

// Read implements io.Reader.
func (r surveyReader) Read(p []byte) (n int, err error) {
	if err = r.SetReadDeadline(time.Now().Add(surveyTimeout)); err == nil {
		n, err = r.Stream.Read(p)
	}
	if err != nil {
		err = fmt.Errorf("read survey: %w", err)
	}
	return n, err
}

// answerSurvey sends the status of the pins on this peer.
func (h *Holdings) answerSurvey(ctx context.Context, stream network.Stream) {
	_ = stream.SetReadDeadline(time.Now().Add(surveyTimeout)) // a broken stream fails the read too
	f := fields{in: bufio.NewReader(stream)}
	question, err := readSurvey(f.in)
	f.fail("question", err)
	origin := string(f.bytes("origin", maxOrigin))
	if err = f.err; err == nil {
		asked, span := request.Receive(ctx, origin, h.o.Tracer, "survey")
		h.o.Logger.DebugContext(asked, "asked for the status of pins", "pins", len(question.Cids))
		err = writeSurvey(asked, stream, h.o.Local, question)
		span.Done(err)
	}
	if err != nil {
		_ = stream.Reset() // the other side gets an error
		return
	}
	_ = stream.Close() // the answer is complete
}

// writeSurvey writes the whole answer. It blocks while the other side does not read.
func writeSurvey(ctx context.Context, to io.Writer, r Local,
	question reconcile.Survey) error {
	out := bufio.NewWriter(to)
	self, err := appendSelf(nil, r.Self())
	if err != nil {
		return err
	}
	if _, err := out.Write(self); err != nil {
		return err
	}
	var record []byte
	write := func(s surveyRecord) error {
		record = s.append(record[:0])
		_, err := out.Write(record)
		return err
	}
	err = r.Unsettled(ctx, question, func(info api.PinInfo, fetched pinstatus.Progress) error {
		return write(surveyRecord{surveyDiffers, info.Cid.KeyString(), info.PinInfoShort, fetched})
	}, func(c api.Cid) error {
		if err := write(surveyRecord{kind: surveyPassed, key: c.KeyString()}); err != nil {
			return err
		}
		return out.Flush()
	})
	last := surveyRecord{kind: surveyEnd}
	if err != nil {
		last = surveyRecord{kind: surveyFailed, PinInfoShort: api.PinInfoShort{Error: err.Error()}}
	}
	if err := write(last); err != nil {
		return err
	}
	return out.Flush()
}
