package peer

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/readback"
)

// This file reads the copies that are about to become the only ones.

const (
	// readPatience is how long a removal waits for reads, before its client must repeat the request.
	readPatience = 20 * time.Second
	// readPage is the number of pins that readShared takes from the pinset at a time.
	readPage = 256
)

type keepFunc = func(cid.Cid, ipfs.Extent) error

func (p *Peer) openReads(context.Context) error {
	p.reads = readback.Open(readback.Options{Members: p, Entry: p.consensus.Local().Entry,
		ReadShared: p.readShared, Logger: p.logger,
		ReadPin: func(ctx context.Context, pin clusterapi.Pin) error {
			return p.localPins.ReadCopies(ctx,
				func(_ context.Context, read keepFunc) error { return readPin(pin, read) })
		}})
	p.onClose("reads of last copies", p.reads.Close)
	return nil
}

func readPin(pin clusterapi.Pin, read keepFunc) error {
	if pin.MaxDepth == 0 {
		return read(pin.Cid.Cid, ipfs.OneBlock)
	}
	return read(pin.Cid.Cid, ipfs.StoredPart)
}

// readShared reads this peer's copies of the files, and of the pins that another member holds too.
// An edge holds no pins.
func (p *Peer) readShared(ctx context.Context, other peer.ID) error {
	ctx = authz.AsOperator(ctx)
	stores, err := p.members.WithoutEdges(ctx, []peer.ID{other})
	if err == nil && len(stores) > 0 {
		err = p.localPins.ReadCopies(ctx, func(ctx context.Context, read keepFunc) error {
			return p.eachSharedPin(ctx, other, read)
		})
	}
	if err != nil {
		return err
	}
	err = p.localPins.ReadCopies(ctx, func(_ context.Context, read keepFunc) (err error) {
		for _, root := range p.files.HeldRoots() {
			err = errors.Join(err, read(root, ipfs.StoredPart))
		}
		return err
	})
	if ipld.IsNotFound(err) { // a tree may have gaps that no member can fill
		if whole, _ := p.files.IsComplete(ctx); whole {
			return nil
		}
	}
	return err
}

// eachSharedPin lists the local pins that are assigned to another member too.
func (p *Peer) eachSharedPin(ctx context.Context, other peer.ID, read keepFunc) error {
	pins, err := p.consensus.Pins(ctx)
	if err != nil {
		return err
	}
	readAll := func(page []clusterapi.Pin) error {
		for _, pin := range page {
			state, err := p.localPins.State(ctx, pin)
			if err == nil && state != ipfs.NoCopy && !pin.IsRemotePin(other) {
				err = readPin(pin, read)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	return consensus.EachPage(ctx, pins, readPage, consensus.AllPins, readAll)
}

// awaitReads returns nil when the copies are intact that the member id could still repair. The
// members in sole have the only other copy of some of its content.
func (p *Peer) awaitReads(ctx context.Context, id peer.ID, name string, sole []peer.ID) error {
	for end := time.Now().Add(readPatience); ; {
		surplus, err := p.removals.awaitingRead.Call(ctx, id, struct{}{})
		if errors.Is(err, link.ErrUnknownMethod) { // it waits for no reads
			err = nil
		}
		done := surplus == 0
		for _, holder := range sole {
			read, failure := p.reads.Shared(ctx, holder, id)
			done, err = done && read, errors.Join(err, failure)
		}
		switch {
		case err != nil:
			return refuseRemoval("cannot check the only copies that stay without %s: %w; try again",
				name, err)
		case done:
			return nil
		case time.Now().After(end) || !syncs.Sleep(ctx, 200*time.Millisecond):
			return p.refuseUnread(ctx, name, surplus > 0)
		}
	}
}

// refuseUnread returns the error of a removal whose reads have not ended. A member of the previous
// release never confirms the read for a surplus copy, so repeating the request might not help.
func (p *Peer) refuseUnread(ctx context.Context, name string, hasSurplus bool) error {
	upgrade, err := p.members.Upgrade(ctx)
	if err != nil {
		return err
	}
	if hasSurplus && len(upgrade.Waiting) > 0 {
		return refuseRemoval("the only copies that stay without %s are not read; %s must be upgraded "+
			"for that", name, strings.Join(upgrade.Waiting, ", "))
	}
	return httperr.With(http.StatusConflict, httperr.WithCode(api.CodeInProgress, fmt.Errorf(
		"the holders of the only copies that stay without %s are still reading them; repeat the "+
			"request"+ForceAdvice, name)))
}
