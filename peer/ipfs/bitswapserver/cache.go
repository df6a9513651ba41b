package bitswapserver

import (
	"container/list"
	"context"
	"slices"
	"sync"

	"github.com/ipfs/boxo/blockstore"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/coldread"
)

const (
	// cacheBytes bounds the encoded messages of all clients.
	cacheBytes = 56 << 20
	// maxEncoders bounds the messages that are being encoded. Each takes up to twice 4 MiB. As
	// many more may have cold blocks, so that a slow place delays no others.
	maxEncoders = 8
)

// messageCache holds the messages that are being written. Senders copy one piece at a time, so any
// message can be evicted, the least recently used first. It is encoded again if its client resumes.
type messageCache struct {
	store                  blockstore.Blockstore
	cold                   *coldread.Reads
	encoders, coldEncoders chan struct{} // semaphores

	mu      sync.Mutex
	free    int       // bytes
	recent  list.List // of cachedMessage, the most recently used first
	entries map[*outgoing]*list.Element
}

type cachedMessage struct {
	message *outgoing
	encoded []byte
}

func newMessageCache(store blockstore.Blockstore, cold *coldread.Reads) *messageCache {
	return &messageCache{store: store, cold: cold, free: cacheBytes,
		encoders: make(chan struct{}, maxEncoders), coldEncoders: make(chan struct{}, maxEncoders),
		entries: map[*outgoing]*list.Element{}}
}

// appendPiece appends up to largeFrame bytes of the encoded message to buffer. The caller must
// remove the message in the end.
func (c *messageCache) appendPiece(ctx context.Context, buffer []byte, o *outgoing,
	offset int) ([]byte, error) {
	encoded := c.get(o)
	if encoded == nil {
		encoders := c.encoders
		if slices.ContainsFunc(o.replies, c.isCold) {
			encoders = c.coldEncoders
		}
		err := syncs.Send(ctx, encoders, struct{}{})
		if err != nil {
			return nil, err
		}
		defer func() { <-encoders }()
		if encoded, err = o.encode(ctx, c.store); err != nil {
			return nil, err
		}
		c.put(o, encoded)
	}
	return append(buffer, encoded[offset:min(offset+largeFrame, len(encoded))]...), nil
}

func (c *messageCache) isCold(r reply) bool { return r.kind == wholeBlock && c.cold.IsCold(r.cid) }

func (c *messageCache) get(o *outgoing) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry := c.entries[o]
	if entry == nil {
		return nil
	}
	c.recent.MoveToFront(entry)
	return entry.Value.(cachedMessage).encoded
}

func (c *messageCache) put(o *outgoing, encoded []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries[o] = c.recent.PushFront(cachedMessage{o, encoded})
	c.free -= len(encoded)
	for c.free < 0 {
		c.evict(c.recent.Back())
	}
}

func (c *messageCache) remove(o *outgoing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if entry := c.entries[o]; entry != nil {
		c.evict(entry)
	}
}

// evict needs the lock.
func (c *messageCache) evict(entry *list.Element) {
	cached := c.recent.Remove(entry).(cachedMessage)
	c.free += len(cached.encoded)
	delete(c.entries, cached.message)
}
