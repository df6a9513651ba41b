package buckets

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"

	blocks "github.com/ipfs/go-block-format"
	pool "github.com/libp2p/go-buffer-pool"

	"github.com/underlay/underlay/internal/ordered"
)

// Private content is encrypted before it becomes blocks. Each upload has a random key, which its
// record keeps sealed. Each leaf is a random counter of 16 bytes, and then its bytes in AES-256-CTR
// from that counter. So a leaf can be read from any offset, and parts can be joined without
// reading them. The CID in the record authenticates all leaves.

const (
	keyBytes = 32
	// keySealLabel is the label under which the keys of private content are sealed. It names no
	// record, so a copied object can share its sealed key.
	keySealLabel = "object key"
)

// contentKey encrypts the leaves of one upload. The zero value leaves them as they are.
type contentKey struct {
	sealed string // the key, sealed for storage in Content.SealedKey
	block  cipher.Block
}

// newKey returns a random encryption key.
func (s *Store) newKey() (contentKey, error) {
	raw := make([]byte, keyBytes)
	_, _ = rand.Read(raw) // rand.Read never returns an error
	return s.sealKey(raw)
}

func (s *Store) sealKey(raw []byte) (contentKey, error) {
	block, err := aes.NewCipher(raw)
	if err != nil {
		return contentKey{}, fmt.Errorf("use the key of a private object: %w", err)
	}
	return contentKey{base64.RawStdEncoding.EncodeToString(s.o.Sealer.Seal(keySealLabel, raw)), block},
		nil
}

// unsealKey returns the raw encryption key of private content.
func (s *Store) unsealKey(c Content) ([]byte, error) {
	sealed, err := base64.RawStdEncoding.DecodeString(c.SealedKey)
	if err != nil {
		return nil, fmt.Errorf("read the key of a private object: %w", err)
	}
	return s.o.Sealer.Open(keySealLabel, sealed)
}

// keyOf returns the encryption key of private content, and the zero key for other content.
func (s *Store) keyOf(c Content) (contentKey, error) {
	if !c.IsPrivate() {
		return contentKey{}, nil
	}
	raw, err := s.unsealKey(c)
	if err != nil {
		return contentKey{}, err
	}
	block, err := aes.NewCipher(raw)
	if err != nil {
		return contentKey{}, fmt.Errorf("use the key of a private object: %w", err)
	}
	return contentKey{c.SealedKey, block}, nil
}

// leaf returns the leaf block for a chunk of a file, encrypted unless k is the zero key.
func (k contentKey) leaf(data []byte) []byte {
	if k.block == nil {
		return data
	}
	leaf := make([]byte, aes.BlockSize+len(data))
	counter := leaf[:aes.BlockSize]
	_, _ = rand.Read(counter) // rand.Read never returns an error
	cipher.NewCTR(k.block, counter).XORKeyStream(leaf[aes.BlockSize:], data)
	return leaf
}

// leafRange is a range of the bytes in a leaf. Its data is shared with caches, and must not be
// modified.
type leafRange struct {
	data   []byte
	stream cipher.Stream // decrypts data; nil if the leaf is not encrypted
}

// decode decodes a block of a file. The size of an encrypted leaf leaves out its counter.
func (k contentKey) decode(b blocks.Block) (*ordered.Node, error) {
	node, err := ordered.Decode(b)
	if err != nil {
		return nil, errUnread(b.Cid(), err)
	}
	if k.block != nil && len(node.Children) == 0 {
		node.Size -= aes.BlockSize
	}
	return node, nil
}

// rangeOf returns the file bytes in a piece of a leaf from decode.
func (k contentKey) rangeOf(p ordered.Piece) leafRange {
	if k.block == nil {
		return leafRange{data: p.Bytes()}
	}
	counter, data := p.Leaf.Data[:aes.BlockSize], p.Leaf.Data[aes.BlockSize:]
	return leafRange{data[p.From:p.To], k.streamAt(counter, p.From)}
}

// streamAt returns the key stream of a leaf from an offset.
func (k contentKey) streamAt(first []byte, offset int64) cipher.Stream {
	var counter, skipped [aes.BlockSize]byte
	low, carry := bits.Add64(binary.BigEndian.Uint64(first[8:]), uint64(offset/aes.BlockSize), 0)
	binary.BigEndian.PutUint64(counter[:8], binary.BigEndian.Uint64(first)+carry)
	binary.BigEndian.PutUint64(counter[8:], low)
	stream := cipher.NewCTR(k.block, counter[:])
	if rest := skipped[:offset%aes.BlockSize]; len(rest) > 0 {
		stream.XORKeyStream(rest, rest)
	}
	return stream
}

// take moves the first bytes of the leaf range to a buffer, decrypted, and returns their number.
func (r *leafRange) take(to []byte) int {
	n := min(len(to), len(r.data))
	if r.stream == nil {
		copy(to, r.data)
	} else {
		r.stream.XORKeyStream(to[:n], r.data[:n])
	}
	r.data = r.data[n:]
	return n
}

// writeTo writes all bytes of the leaf range.
func (r *leafRange) writeTo(w io.Writer) (int, error) {
	if r.stream == nil {
		return w.Write(r.data)
	}
	plain := pool.Get(len(r.data))
	defer pool.Put(plain)
	return w.Write(plain[:r.take(plain)])
}
