package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/jobs"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/replication"
)

const (
	// batchPins and batchBytes limit the pins in one commit. pinBytes limits one encoded pin.
	batchPins  = 512
	batchBytes = 1 << 20
	pinBytes   = 70 << 10
)

// pinLocal pins content whose blocks are on this peer or on its spill target. The peer with the
// blocks is preferred as a holder.
func (r *run) pinLocal(ctx context.Context, w pins.Write, pin clusterapi.Pin) error {
	pin.Allocations = []peer.ID{cmp.Or(w.SpillTarget(), r.o.ID)}
	added, err := r.pin(ctx, w, pin)
	if err != nil || !added {
		return err
	}
	return r.predictMissing(ctx, pin)
}

// fetchAndPin pins content that a gateway sends, or that the holders fetch from other nodes.
func (r *run) fetchAndPin(ctx context.Context, pin clusterapi.Pin) error {
	return r.pinWith(ctx, pin, func() error { return r.downloadAndPin(ctx, pin) })
}

// pinRemote pins content that is not on this peer. Unlike fetchAndPin, it leaves any download from
// a gateway to a background worker.
func (r *run) pinRemote(ctx context.Context, pin clusterapi.Pin) error {
	return r.pinWith(ctx, pin, func() error {
		r.group.Go(func() error { return r.downloadAndPin(ctx, pin) })
		return ctx.Err()
	})
}

// pinWith calls the function download if the move fetches content from gateways. Otherwise it only
// pins, and the holders fetch the content.
func (r *run) pinWith(ctx context.Context, pin clusterapi.Pin, download func() error) error {
	if !r.downloads() {
		return r.pinWithoutBlocks(ctx, pins.Write{}, pin)
	}
	if wanted, err := r.admitDownload(ctx, pin); !wanted {
		return err
	}
	return download()
}

func (r *run) downloads() bool { return !r.dry && len(r.request.Gateways) > 0 }

// admitDownload reports whether a pin should be downloaded. It skips duplicates and refuses invalid
// pins before anything is fetched.
func (r *run) admitDownload(ctx context.Context, pin clusterapi.Pin) (bool, error) {
	if _, err := encodedSize(pin); err != nil {
		return false, r.report(ctx, pin.Cid.String(), truncate(pin.Name, textBytes), err)
	}
	r.pinMu.Lock()
	defer r.pinMu.Unlock()
	if r.skips(pin) || covers(r.downloading, pin) {
		return false, ctx.Err()
	}
	r.downloading[pin.Cid] = pin.MaxDepth != 0
	return true, nil
}

func (r *run) downloadAndPin(ctx context.Context, pin clusterapi.Pin) error {
	return r.inRoundWithRetry(ctx, func(ctx context.Context, d *round) error {
		d.noteRoot(pin)
		here, err := r.download(ctx, pin)
		if err != nil {
			return r.report(ctx, pin.Cid.String(), pin.Name, err)
		}
		if here {
			return r.pinLocal(ctx, d.write, pin)
		}
		return r.pinWithoutBlocks(ctx, d.write, pin)
	})
}

// checkAccepted returns the error with which the cluster would refuse a pin, or nil.
func (r *run) checkAccepted(ctx context.Context, pin clusterapi.Pin) error {
	var refused []error
	err := r.retry(ctx, func() (err error) {
		refused, err = r.o.Pinset.Adopt(ctx, pins.Write{}, []clusterapi.Pin{pin}, true)
		return err
	})
	if err != nil {
		return fatalError{fmt.Errorf("check the pin of %s: %w", pin.Cid, err)}
	}
	if errors.Is(refused[0], pins.ErrPinned) {
		return nil
	}
	return refused[0]
}

// pinWithoutBlocks pins content that the holders fetch from other nodes.
func (r *run) pinWithoutBlocks(ctx context.Context, w pins.Write, pin clusterapi.Pin) error {
	added, err := r.pin(ctx, w, pin)
	if err != nil || !added || !r.dry {
		return err
	}
	err = r.checkComplete(ctx, pin)
	if errors.As(err, new(missingError)) {
		refusal := r.checkAccepted(ctx, pin)
		if refusal == nil {
			r.count(&r.record.Pending, false)
		}
		if errors.As(refusal, new(fatalError)) {
			return refusal
		}
		// If the cluster would refuse the pin, flush reports that later.
		return nil
	}
	return r.report(ctx, pin.Cid.String(), pin.Name, err)
}

// encodedSize returns the bytes of a pin in a commit.
func encodedSize(pin clusterapi.Pin) (int, error) {
	raw, err := pin.ProtoMarshal()
	if err == nil && len(raw) > pinBytes {
		err = errors.New("its name and metadata are too large")
	}
	return len(raw), err
}

// skips reports whether a pin is a duplicate or has expired. It counts the expired pins. The caller
// must hold the mutex r.pinMu.
func (r *run) skips(pin clusterapi.Pin) bool {
	if !pin.ExpireAt.IsZero() && pin.ExpireAt.Before(r.o.Now()) {
		r.expired++
		return true
	}
	return covers(r.seen, pin)
}

// covers reports whether a set already covers a pin. The set maps each CID to whether it is
// pinned recursively.
func covers(set map[clusterapi.Cid]bool, pin clusterapi.Pin) bool {
	recursive, found := set[pin.Cid]
	return found && (recursive || pin.MaxDepth == 0)
}

// pin adds a pin to the next batch, unless it is a duplicate or has expired.
func (r *run) pin(ctx context.Context, w pins.Write, pin clusterapi.Pin) (added bool, err error) {
	size, err := encodedSize(pin)
	if err != nil {
		return false, r.report(ctx, pin.Cid.String(), truncate(pin.Name, textBytes), err)
	}
	r.pinMu.Lock()
	defer r.pinMu.Unlock()
	if r.skips(pin) {
		return false, ctx.Err()
	}
	_, again := r.seen[pin.Cid]
	if again || len(r.batch) == batchPins || r.batchSize > batchBytes ||
		time.Since(r.lastFlush) > jobs.SaveEvery {
		if err := r.flush(ctx, w); err != nil {
			return false, err
		}
	}
	r.seen[pin.Cid] = pin.MaxDepth != 0
	r.batch = append(r.batch, pin)
	r.batchSize += size
	return true, ctx.Err()
}

// addPending makes the move wait for the holders of a pin. The caller must hold the mutex
// r.pinMu, unless all workers have ended.
func (r *run) addPending(c clusterapi.Cid) {
	if !r.awaited[c] {
		r.awaited[c] = true
		r.pending = append(r.pending, c)
	}
}

// flush commits the pins that were collected since the last commit. The caller must hold the mutex
// r.pinMu, unless all workers have ended.
func (r *run) flush(ctx context.Context, w pins.Write) error {
	if len(r.batch) == 0 {
		return nil
	}
	var refused []error
	err := r.retry(ctx, func() (err error) {
		refused, err = r.o.Pinset.Adopt(ctx, w, r.batch, r.dry)
		return err
	})
	if err != nil {
		return fatalError{fmt.Errorf("commit %d pins: %w", len(r.batch), err)}
	}
	for i, pin := range r.batch {
		known := errors.Is(refused[i], pins.ErrPinned)
		if known || refused[i] == nil {
			r.noteExisting(refused[i])
			r.noteOwnCopies(pin)
			r.count(&r.record.Pins, known)
			r.addPending(pin.Cid)
			continue
		}
		if err := r.report(ctx, pin.Cid.String(), pin.Name, refused[i]); err != nil {
			return err
		}
	}
	r.batch = r.batch[:0]
	r.batchSize = 0
	r.lastFlush = time.Now()
	return nil
}

// noteExisting adds a note for the user if the result of a commit says that an existing pin has
// gained options, or has stayed recursive or permanent.
func (r *run) noteExisting(result error) {
	switch {
	case errors.Is(result, pins.ErrCompleted):
		r.note("some existing pins get the name or options that they lack")
	case errors.Is(result, pins.ErrKeepsMore):
		r.note("some existing pins stay recursive or permanent, although they are direct or expire " +
			"at the source; to change that, unpin them and repeat the move")
	}
}

// noteOwnCopies adds a note for the user if a pin does not ask for the cluster's number of copies.
func (r *run) noteOwnCopies(pin clusterapi.Pin) {
	if replication.CopiesOf(pin.PinOptions) != (replication.Copies{}) {
		r.note("some pins have their own number of copies at the source, which \"underlay copies\" " +
			"does not change; \"underlay pin ls\" shows it")
	}
}
