// Package keycheck detects damage to the stored private key of a peer or of its IPFS node.
package keycheck

import (
	"errors"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Verify checks that a key works and belongs to a peer. A damaged key may still decode.
func Verify(id string, key crypto.PrivKey) error {
	text := []byte(id)
	proof, err := key.Sign(text)
	if err != nil {
		return err
	}
	public, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return err
	}
	if ok, err := key.GetPublic().Verify(text, proof); err != nil || !ok || public.String() != id {
		return errors.New("the key is damaged")
	}
	return nil
}
