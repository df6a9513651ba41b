package traffic

import (
	"context"
	"net/netip"
)

const (
	// shortFlow is the size up to which a transfer shares the half of the rate for short ones.
	shortFlow = 512 << 10
	// recordAfter is how many bytes a running transfer sends before the tables show them.
	recordAfter = 256 << 10
)

// Client is an address or a node. Clients get equal shares of the rate.
type Client struct {
	Addr netip.Addr // of an HTTP client; for IPv6 the first address of its /64
	Peer string     // the ID of a node, as text
}

// String returns the client's name for reports.
func (c Client) String() string {
	switch {
	case c.Peer != "":
		return c.Peer
	case c.Addr.Is6():
		return netip.PrefixFrom(c.Addr, 64).String()
	case c.Addr.IsValid():
		return c.Addr.String()
	}
	return "unknown"
}

// Recipient describes the client and the content of a transfer.
type Recipient struct {
	Class  Class
	Key    string // the name of the key; empty: none
	Client Client
	Root   string // a CID or a name; empty: unknown. It must not contain a secret.
}

// Flow is one transfer, such as a response or a stream. One goroutine at a time may use it.
type Flow struct {
	Recipient
	meter      *Meter
	size       int64 // bytes taken, or expected if that is more
	unrecorded int
	block      *block // nil: the transfer is no raw block, or has begun without a rate
}

// Begin starts a transfer. It neither allocates nor checks the allowance.
func (m *Meter) Begin(to Recipient) Flow { return Flow{Recipient: to, meter: m} }

// Expect announces the size of the transfer, so that a long one never competes with short ones.
func (f *Flow) Expect(size int64) {
	if size > shortFlow {
		f.size = max(f.size, size)
	}
}

// Take waits until n bytes may be sent, and counts them. It returns [ErrSpent] or the cause of
// ctx's end. The caller must then send none of the bytes, although some may have been counted. The
// wait may be long, so the caller must hold nothing that others need.
func (f *Flow) Take(ctx context.Context, n int) error {
	for n > 0 {
		l := f.meter.active()
		if l == nil {
			return nil
		}
		piece := min(n, f.meter.pieceUnder(l))
		if l.Rate > 0 {
			isLong := f.size+int64(n) > shortFlow
			if err := f.meter.pacer.wait(ctx, f.Client, isLong, f.block, piece); err != nil {
				return err
			}
		}
		if l.Monthly > 0 {
			if err := f.meter.allowance.take(ctx, f.Class, piece); err != nil {
				return err
			}
		}
		f.count(piece)
		n -= piece
	}
	return nil
}

// TakeNow is a short cut for senders that must prepare for a wait. If it returns true, it has
// counted n bytes. Otherwise it has done nothing, and the sender calls [Flow.Take].
func (f *Flow) TakeNow(n int) bool {
	l := f.meter.active()
	if l == nil {
		return true
	}
	allowed := func() bool { return l.Monthly == 0 || f.meter.allowance.takeCredit(n) }
	if l.Rate > 0 && (n > 2*l.piece || !f.meter.pacer.passNow(n, allowed)) ||
		l.Rate == 0 && !allowed() {
		return false
	}
	f.count(n)
	return true
}

func (f *Flow) count(n int) {
	f.size += int64(n)
	if f.block != nil {
		f.block.left -= int64(n)
	}
	if f.unrecorded += n; f.unrecorded >= recordAfter {
		f.End()
	}
}

// End enters the counted bytes in the tables. The flow stays usable, also with another root.
func (f *Flow) End() {
	if f.unrecorded > 0 {
		f.meter.users.add(&f.Recipient, uint64(f.unrecorded))
		f.unrecorded = 0
	}
}
