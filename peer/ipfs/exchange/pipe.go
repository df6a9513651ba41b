package exchange

import (
	"bufio"
	"fmt"
	"runtime"
	"sync"
	"time"

	block "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// pipe is a stream with its open calls.
type pipe struct {
	link   *link
	stream network.Stream
	wake   chan struct{} // has a token while there is something to send
	ended  chan struct{}
	// inReply is set after the first byte of a reply. Only the reading goroutine uses it.
	inReply bool

	mu     sync.Mutex
	unsent []pendingCall // not sent yet
	sent   []pendingCall // without a reply, oldest first
	offers []block.Block // not sent yet
	err    error         // why the stream has ended
}

func (p *pipe) send(q pendingCall) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return p.err
	}
	p.unsent = append(p.unsent, q)
	p.signal()
	return nil
}

func (p *pipe) signal() { syncs.Notify(p.wake) }

// end closes the stream and fails all calls with the error. It may be called more than once.
func (p *pipe) end(err error) {
	p.mu.Lock()
	if p.err != nil {
		p.mu.Unlock()
		return
	}
	p.err = err
	open := append(p.sent, p.unsent...)
	p.sent = nil
	p.unsent = nil
	p.mu.Unlock()
	close(p.ended)
	_ = p.stream.Reset() // the stream is not used again
	for _, q := range open {
		p.link.complete(q, reply{}, err)
	}
}

// write sends calls and offers. Those that arrive together share a write.
func (p *pipe) write() {
	out := bufio.NewWriterSize(p.stream, bufferSize)
	for {
		select {
		case <-p.wake:
		case <-p.ended:
			return
		}
		runtime.Gosched() // so that messages of runnable goroutines share this write
		if err := p.writePending(out); err != nil {
			p.link.fail(p, fmt.Errorf("send: %w", err))
			return
		}
	}
}

// writePending sends the offers and calls that are waiting.
func (p *pipe) writePending(out *bufio.Writer) error {
	batch, offers, err := p.take()
	if err != nil {
		return err
	}
	for _, offer := range offers {
		if err := writeOffer(out, offer); err != nil {
			return err
		}
	}
	for _, q := range batch {
		if err := writeRequest(out, q.request); err != nil {
			return err
		}
	}
	return out.Flush()
}

// take returns the next calls and offers. It marks the calls as sent.
func (p *pipe) take() (batch []pendingCall, offers []block.Block, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	batch = p.unsent
	offers = p.offers
	p.unsent = nil
	p.offers = nil
	idle := len(p.sent) == 0
	p.sent = append(p.sent, batch...)
	err = p.stream.SetWriteDeadline(time.Now().Add(stallTimeout))
	if err == nil && idle && len(batch) > 0 {
		err = p.stream.SetReadDeadline(time.Now().Add(p.link.withSlack(stallTimeout)))
	}
	return batch, offers, err
}

// read delivers replies. Each must arrive within stallTimeout of the previous one.
func (p *pipe) read() {
	in := bufio.NewReaderSize(p, bufferSize)
	for {
		if err := p.readOne(in); err != nil {
			p.link.fail(p, fmt.Errorf("receive: %w", err))
			return
		}
	}
}

// Read implements io.Reader. It counts the reads that return data, so that the sender of a large
// block does not seem silent.
func (p *pipe) Read(b []byte) (int, error) {
	began := time.Now()
	n, err := p.stream.Read(b)
	if n > 0 {
		p.link.received.Add(1)
		if p.inReply {
			p.link.noteGap(time.Since(began))
		}
	}
	return n, err
}

// stallBytes is the size of the largest block that must arrive within stallTimeout. That needs
// 210 kbit/s, so four members can share a line of 1 Mbit/s.
const stallBytes = 256 << 10

// allowForSize extends the deadline if the next reply is a large block, so that it needs no faster
// connection than the others.
func (p *pipe) allowForSize(in *bufio.Reader) error {
	size := min(peekSize(in), blocks.MaxSize)
	if size <= stallBytes {
		return nil
	}
	allowed := p.link.withSlack(stallTimeout / stallBytes * time.Duration(size))
	return p.stream.SetReadDeadline(time.Now().Add(allowed))
}

func (p *pipe) readOne(in *bufio.Reader) error {
	p.inReply = false
	if _, err := in.Peek(1); err != nil {
		return err
	}
	p.inReply = true
	p.mu.Lock()
	if len(p.sent) == 0 {
		p.mu.Unlock()
		return fmt.Errorf("%w: an answer to nothing", errMalformed)
	}
	q := p.sent[0]
	p.mu.Unlock()
	if err := p.allowForSize(in); err != nil {
		return err
	}
	a, err := readReply(in, q.kind, q.pooled)
	if err != nil {
		return err
	}
	due := time.Time{}
	p.mu.Lock()
	if p.err != nil { // end has failed all calls
		p.mu.Unlock()
		return p.err
	}
	p.sent = p.sent[1:]
	if len(p.sent) > 0 {
		due = time.Now().Add(p.link.withSlack(stallTimeout))
	}
	err = p.stream.SetReadDeadline(due)
	p.mu.Unlock()
	p.link.complete(q, a, nil)
	return err
}
