package compat

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// The stream stores blocks up to the first one with a wrong CID, and never blocks its sender.
func TestBlockStream(t *testing.T) {
	s := &Service{node: ipfstest.New(t), gate: link.NewGate()}
	defer s.gate.Close()
	in, done := make(chan api.NodeWithMeta), make(chan error, 1)
	go func() { done <- s.BlockStream(t.Context(), in, make(chan struct{})) }()
	const wrong = 70
	var sent []api.NodeWithMeta
	for i := range 100 {
		block := merkledag.NewRawNode(fmt.Append(nil, i))
		n := api.NodeWithMeta{Cid: api.NewCid(block.Cid()), Data: block.RawData()}
		if i == wrong {
			n.Data = []byte("something else")
		}
		sent = append(sent, n)
		in <- n
	}
	close(in)
	if err := <-done; !errors.Is(err, errMismatch) {
		t.Errorf("error is %v", err)
	}
	for i, n := range sent {
		if has, err := s.node.Blockstore.Has(t.Context(), n.Cid.Cid); err != nil || has != (i < wrong) {
			t.Errorf("block %d is stored: %t, %v", i, has, err)
		}
	}
}
