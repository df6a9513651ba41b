// This file can be deleted when support for release 0.4 ends.
//
// Members of that release have a protocol each for awaits, surveys and changes. The messages are
// those of our kept streams, with other framing.

package holdings

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/internal/kept"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

const (
	// oldAwaitProtocol carries many awaits on a stream. Each request begins with a number, which its
	// reply repeats.
	oldAwaitProtocol = "/underlay/await/2"
	// oldSurveyProtocol carries one survey and its report on a stream.
	oldSurveyProtocol = "/underlay/survey/2"
	// oldChangesProtocol carries one line with the request's origin. The reply is the stream of
	// changes.
	oldChangesProtocol = "/underlay/changes/1"

	// maxOldAwaits bounds the open awaits of one stream. Further awaits stay unread in the stream.
	maxOldAwaits = 4096
	// oldWriteTimeout bounds a blocked write to a member.
	oldWriteTimeout = 10 * time.Second
)

// fallBackToOldProtocols lets this peer ask members of 0.4.
func (h *Holdings) fallBackToOldProtocols() {
	h.await.FallBack(oldAwaitProtocol, awaitOld)
	h.survey.FallBack(oldSurveyProtocol,
		func(ctx context.Context, s network.Stream, r surveyRequest) (io.Reader, error) {
			return oldSurveyReader{s}, sendOld(ctx, s, surveyCodec().Append(nil, r))
		})
	h.changes.FallBack(oldChangesProtocol,
		func(ctx context.Context, s network.Stream, origin string) (io.Reader, error) {
			return s, sendOld(ctx, s, []byte(origin+"\n"))
		})
}

// sendOld writes a request. The stream ends with ctx.
func sendOld(ctx context.Context, s network.Stream, request []byte) error {
	context.AfterFunc(ctx, func() { _ = s.Reset() })
	_, err := oldWriter{s}.Write(request)
	return err
}

// awaitOld sends one await to a member of release 0.4 on the stream s, and reads the reply.
func awaitOld(ctx context.Context, s network.Stream,
	r reconcile.AwaitRequest) (reconcile.AwaitReply, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	const number = 1
	if err := sendOld(ctx, s, awaitRequestCodec().Append([]byte{number}, r)); err != nil {
		return reconcile.AwaitReply{}, err
	}
	reply, err := readOldReply(bufio.NewReader(s))
	if err != nil {
		return reply, cmp.Or(ctx.Err(), err)
	}
	return reply, nil
}

func readOldReply(in kept.Source) (reconcile.AwaitReply, error) {
	f := kept.NewFields(in)
	f.Number("number")
	reply := awaitReplyCodec().Read(f)
	if err := f.Err(); err != nil {
		return reconcile.AwaitReply{}, err
	}
	reply.Full = reply.Full || saysFull(reply.Error)
	return reply, nil
}

// saysFull reports whether the error text of a member of release 0.4 means that the member has no
// room. That release sends no flag for a full disk. Its members likewise search this peer's error
// texts for the two phrases below.
func saysFull(text string) bool {
	return strings.Contains(text, "there is no room for more blocks") ||
		strings.Contains(text, "no space left on device")
}

// oldSurveyReader limits each read to surveyTimeout.
type oldSurveyReader struct{ network.Stream }

// Read implements io.Reader.
func (r oldSurveyReader) Read(p []byte) (n int, err error) {
	if err = r.SetReadDeadline(time.Now().Add(surveyTimeout)); err == nil {
		n, err = r.Stream.Read(p)
	}
	if err != nil {
		err = fmt.Errorf("read survey: %w", err)
	}
	return n, err
}

// oldWriter limits each write to oldWriteTimeout.
type oldWriter struct{ network.Stream }

// Write implements io.Writer.
func (w oldWriter) Write(p []byte) (int, error) {
	if err := w.SetWriteDeadline(time.Now().Add(oldWriteTimeout)); err != nil {
		return 0, err
	}
	return w.Stream.Write(p)
}

// serveOldProtocols serves members of 0.4. stop cancels their requests and waits for them.
func (h *Holdings) serveOldProtocols() (stop func()) {
	gate := link.NewGate()
	servers := map[protocol.ID]func(context.Context, network.Stream) error{
		oldAwaitProtocol:   h.serveOldAwaits,
		oldSurveyProtocol:  h.serveOldSurvey,
		oldChangesProtocol: h.serveOldChanges,
	}
	for id, serve := range servers {
		h.o.Host.SetStreamHandler(id, func(s network.Stream) {
			err := gate.Run(context.Background(), func(ctx context.Context) error {
				defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
				return serve(ctx, s)
			})
			if err != nil {
				_ = s.Reset() // a reset tells the asking member that the request failed
			} else {
				_ = s.Close() // an error is ignored, because the reply is complete
			}
		})
	}
	return func() {
		for id := range servers {
			h.o.Host.RemoveStreamHandler(id)
		}
		gate.Close()
	}
}

func (h *Holdings) serveOldAwaits(ctx context.Context, s network.Stream) error {
	var serving sync.WaitGroup
	defer serving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var writing sync.Mutex
	places := make(chan struct{}, maxOldAwaits)
	for f := kept.NewFields(bufio.NewReader(s)); ; {
		number, r := f.Number("number"), awaitRequestCodec().Read(f)
		if err := f.Err(); err != nil {
			return err
		}
		places <- struct{}{}
		serving.Go(func() {
			defer func() { <-places }()
			reply, err := h.serveAwait(ctx, "", r)
			if err == nil {
				raw := awaitReplyCodec().Append(binary.AppendUvarint(nil, number), reply)
				writing.Lock()
				defer writing.Unlock()
				_, err = oldWriter{s}.Write(raw)
			}
			if err != nil {
				_ = s.Reset()
			}
		})
	}
}

func (h *Holdings) serveOldSurvey(ctx context.Context, s network.Stream) error {
	f := kept.NewFields(bufio.NewReader(oldSurveyReader{s}))
	r := surveyCodec().Read(f)
	if err := f.Err(); err != nil {
		return err
	}
	return h.serveSurvey(ctx, r, s)
}

func (h *Holdings) serveOldChanges(ctx context.Context, s network.Stream) error {
	origin, _, err := bufio.NewReaderSize(s, maxOrigin).ReadLine()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer s.Reset()
	watching.Go(func() {
		defer cancel()
		_, _ = io.Copy(io.Discard, s) // blocks until either side ends the stream
	})
	return h.serveChanges(ctx, string(origin), oldWriter{s})
}
