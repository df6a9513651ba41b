package rpc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

const (
	listBatch        = 1024             // blocks per lookup
	listStallTimeout = 30 * time.Second // longest pause in another peer's list of blocks
)

// AllKeysChan lists the blocks of all peers without duplicates, in constant memory: from each
// further peer it takes the blocks that are missing on the peers before it. It reports peers that
// are unreachable at the start as missing. If a list is cut off later, the response fails.
func (b *clusterBlocks) AllKeysChan(ctx context.Context) (<-chan cid.Cid, error) {
	own, err := b.GCBlockstore.AllKeysChan(ctx)
	if err != nil {
		return nil, err
	}
	others, err := member.Others(ctx, b.peers)
	if err != nil {
		return nil, err
	}
	lists := slices.DeleteFunc(syncs.Parallel(others, func(id peer.ID) *blockList {
		list, err := openList(ctx, b.peers, id, "/node/api/v0/refs/local?encoding=text")
		if err != nil {
			member.ReportMissing(ctx, id)
			return nil
		}
		return &blockList{list, bufio.NewScanner(list)}
	}), func(l *blockList) bool { return l == nil })
	out := make(chan cid.Cid)
	go func() {
		defer close(out)
		if err := request.Run(ctx, func() (err error) {
			for c := range own {
				if syncs.Send(ctx, out, c) != nil {
					break
				}
			}
			for i, l := range lists {
				err = errors.Join(err, b.sendUnlisted(ctx, l, lists[:i], out))
			}
			return err
		}); err != nil {
			member.ReportBroken(ctx, err)
		}
	}()
	return out, nil
}

// sendUnlisted sends the blocks of a list that neither this peer nor the listed ones have. It
// closes the list.
func (b *clusterBlocks) sendUnlisted(ctx context.Context, l *blockList, listed []*blockList,
	out chan<- cid.Cid) error {
	defer l.close()
	for {
		batch, err := l.next()
		if err != nil {
			return fmt.Errorf("read the blocks of peer %s: %w", l.id, err)
		}
		if len(batch) == 0 {
			return nil
		}
		batch, err = b.missingOn(ctx, b.peers.ID(), batch)
		if err != nil {
			return err
		}
		for _, earlier := range listed {
			batch, err = b.missingOn(ctx, earlier.id, batch)
			if err != nil {
				return err
			}
		}
		for _, c := range batch {
			if err := syncs.Send(ctx, out, c); err != nil {
				return err
			}
		}
	}
}

// memberList is a member's response with a long list.
type memberList struct {
	id     peer.ID
	resp   *http.Response
	cancel context.CancelFunc
}

// openList requests a list from a member. The caller must close it.
func openList(ctx context.Context, peers link.Members, id peer.ID,
	target string) (*memberList, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(link.CallTimeout, cancel).Stop()
	resp, err := link.PostStream(ctx, peers.Transport(), id, target, nil)
	if err != nil {
		cancel()
		return nil, err
	}
	return &memberList{id, resp, cancel}, nil
}

// Read implements io.Reader. It fails if the member pauses for listStallTimeout.
func (l *memberList) Read(p []byte) (int, error) {
	defer time.AfterFunc(listStallTimeout, l.cancel).Stop()
	return l.resp.Body.Read(p)
}

func (l *memberList) close() {
	_ = l.resp.Body.Close() // it was only read
	l.cancel()
}

// blockList is another peer's list of its blocks.
type blockList struct {
	*memberList
	lines *bufio.Scanner
}

// next returns the next batch, which is empty after the last.
func (l *blockList) next() (batch []cid.Cid, err error) {
	for len(batch) < listBatch && l.lines.Scan() {
		c, err := cid.Decode(l.lines.Text())
		if err != nil {
			return nil, err
		}
		batch = append(batch, c)
	}
	if late := l.resp.Trailer.Get(fault.StreamError); late != "" {
		return nil, errors.New(late)
	}
	return batch, l.lines.Err()
}
