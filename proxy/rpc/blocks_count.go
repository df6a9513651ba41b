package rpc

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/member"
)

// This file counts the distinct blocks of several peers in constant memory, by merging their sorted
// lists of hashes.

const (
	// hashesPath serves a member's hashes in ascending order. Each follows its length as a uvarint,
	// and the length 0 ends the list. A member without a sorted index responds with 404.
	hashesPath = "/node/blocks/hashes"
	// hashesBuffer is the size of the writes and reads of a list. It bounds the length of a hash.
	hashesBuffer = 64 << 10
)

// serveHashes serves hashesPath.
func serveHashes(node *core.IpfsNode) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := bufio.NewWriterSize(w, hashesBuffer)
		write := func(hash multihash.Multihash) error {
			entry := binary.AppendUvarint(out.AvailableBuffer(), uint64(len(hash)))
			_, err := out.Write(append(entry, hash...))
			return err
		}
		switch err := ipfs.EachHash(r.Context(), node, write); {
		case errors.Is(err, ipfs.ErrNoIndex):
			http.NotFound(w, r)
		case err == nil && write(nil) == nil:
			_ = out.Flush() // fails only if the member has left
		}
	})
}

// countBlocks returns the number of distinct blocks on a node and some other members. It reports
// members that are unreachable at the start as missing, and fails if a list is cut off later. The
// error is ipfs.ErrNoIndex if one of them cannot list its hashes in order.
func countBlocks(ctx context.Context, node *core.IpfsNode, peers link.Members,
	others []peer.ID) (count uint64, err error) {
	var lists hashLists
	for _, opened := range syncs.Parallel(others, func(id peer.ID) link.Reply[*memberList] {
		list, err := openList(ctx, peers, id, hashesPath)
		return link.Reply[*memberList]{ID: id, Value: list, Err: err}
	}) {
		switch {
		case errors.Is(opened.Err, link.ErrUnknownMethod):
			err = ipfs.ErrNoIndex
		case opened.Err != nil:
			member.ReportMissing(ctx, opened.ID)
		default:
			defer opened.Value.close()
			list := &hashList{id: opened.ID, in: bufio.NewReaderSize(opened.Value, hashesBuffer)}
			lists = append(lists, list)
			err = errors.Join(err, list.advance())
		}
	}
	if err != nil {
		return 0, err
	}
	err = ipfs.EachHash(ctx, node, func(hash multihash.Multihash) error {
		lacking, err := lists.skipThrough(hash)
		count += lacking + 1
		return err
	})
	if err != nil {
		return 0, err
	}
	rest, err := lists.skipThrough(nil)
	return count + rest, err
}

// hashList reads a member's response from hashesPath.
type hashList struct {
	id   peer.ID
	in   *bufio.Reader
	head []byte // the current hash; empty after the last
}

// advance reads the next hash.
func (l *hashList) advance() error {
	length, err := binary.ReadUvarint(l.in)
	if err == nil && length > hashesBuffer {
		err = fmt.Errorf("a hash has %d bytes", length)
	}
	if err == nil {
		l.head = slices.Grow(l.head[:0], int(length))[:length]
		_, err = io.ReadFull(l.in, l.head)
	}
	if err == io.EOF { // kubo takes it for a success
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return fmt.Errorf("read the blocks of peer %s: %w", l.id, err)
	}
	return nil
}

type hashLists []*hashList

// skipThrough advances all lists beyond a hash, or to their ends if it is nil. It returns the
// number of distinct hashes that they had below that one.
func (lists hashLists) skipThrough(limit []byte) (below uint64, _ error) {
	for {
		var least *hashList
		for _, l := range lists {
			if len(l.head) > 0 && (least == nil || bytes.Compare(l.head, least.head) < 0) {
				least = l
			}
		}
		if least == nil || limit != nil && bytes.Compare(least.head, limit) > 0 {
			return below, nil
		}
		// A hash counts when the last of the lists that have it advances.
		repeated := slices.ContainsFunc(lists, func(l *hashList) bool {
			return l != least && bytes.Equal(l.head, least.head)
		})
		if !repeated && !bytes.Equal(least.head, limit) {
			below++
		}
		if err := least.advance(); err != nil {
			return 0, err
		}
	}
}
