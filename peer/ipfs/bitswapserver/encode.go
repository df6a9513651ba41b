package bitswapserver

import (
	"context"
	"encoding/binary"
	"fmt"

	pb "github.com/ipfs/boxo/bitswap/message/pb"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/boxo/blockstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"
)

// maxReads bounds the concurrent reads for one message.
const maxReads = 16

// outgoing is a message that is being written. Only its sender uses it.
type outgoing struct {
	replies  []reply
	protocol protocol.ID
	size     int // of the encoding; 0 before the first
}

// encode returns the same bytes at each call, or an error. Boxo's encoder has no fixed order.
func (o *outgoing) encode(ctx context.Context, store blockstore.Blockstore) ([]byte, error) {
	data, err := o.readBlocks(ctx, store)
	if err != nil {
		return nil, err
	}
	onlyData := o.protocol == bsnet.ProtocolBitswapOneZero || o.protocol == bsnet.ProtocolBitswapNoVers
	wire := &pb.Message{Wantlist: &pb.Message_Wantlist{}}
	for i, r := range o.replies {
		switch {
		case r.kind == wholeBlock && onlyData:
			wire.Blocks = append(wire.Blocks, data[i])
		case r.kind == wholeBlock:
			wire.Payload = append(wire.Payload,
				&pb.Message_Block{Prefix: r.cid.Prefix().Bytes(), Data: data[i]})
		case !onlyData:
			presence := &pb.Message_BlockPresence{Cid: r.cid.Bytes(), Type: pb.Message_DontHave}
			if r.kind == have {
				presence.Type = pb.Message_Have
			}
			wire.BlockPresences = append(wire.BlockPresences, presence)
		}
	}
	length := binary.AppendUvarint(nil, uint64(proto.Size(wire)))
	encoded, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(length, wire)
	if err != nil {
		return nil, fmt.Errorf("encode a Bitswap message: %w", err)
	}
	o.size = len(encoded)
	return encoded, nil
}

// readBlocks returns the data for each reply. Before the first encoding, it changes the reply for a
// removed, damaged or unreadable block to dontHave.
func (o *outgoing) readBlocks(ctx context.Context, store blockstore.Blockstore) ([][]byte, error) {
	data := make([][]byte, len(o.replies))
	var reads errgroup.Group
	reads.SetLimit(maxReads)
	for i, r := range o.replies {
		if r.kind != wholeBlock {
			continue
		}
		reads.Go(func() error {
			block, err := store.Get(ctx, r.cid)
			switch {
			case err == nil:
				data[i] = block.RawData()
			case o.size == 0:
				o.replies[i] = reply{cid: r.cid, kind: dontHave}
			default:
				return fmt.Errorf("read block %s again: %w", r.cid, err)
			}
			return nil
		})
	}
	return data, reads.Wait()
}
