package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// hasDAG returns nil if the peer's own node has every block of the DAG.
func (p *Peer) hasDAG(root string) error { return p.walk(root, make(map[string]bool)) }

// walk adds the hashes of a DAG's blocks to seen. It fails if one is not on the peer's own node.
func (p *Peer) walk(root string, seen map[string]bool) error {
	if err := addHash(seen, root); err != nil {
		return err
	}
	answer, err := p.NodeRPC("refs", root, "recursive=true", "unique=true", "offline=true")
	if err == nil {
		err = addRefs(answer, seen)
	}
	if err != nil {
		return fmt.Errorf("%s lacks blocks of %s: %w", p.Name, root, err)
	}
	return nil
}

// blocks returns the hashes of all blocks on the peer's own node.
func (p *Peer) blocks() (map[string]bool, error) {
	answer, err := p.NodeRPC("refs/local")
	if err != nil {
		return nil, err
	}
	found := make(map[string]bool)
	return found, addRefs(answer, found)
}

// addRefs adds the hashes in the response of a refs command to seen.
func addRefs(answer string, seen map[string]bool) error {
	for lines := json.NewDecoder(strings.NewReader(answer)); ; {
		var line struct{ Ref, Err string }
		switch err := lines.Decode(&line); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case line.Err != "":
			return errors.New(line.Err)
		}
		if err := addHash(seen, line.Ref); err != nil {
			return err
		}
	}
}

func addHash(seen map[string]bool, ref string) error {
	c, err := cid.Decode(ref)
	if err == nil && c.Prefix().MhType != multihash.IDENTITY {
		seen[string(c.Hash())] = true
	}
	return err
}

// collect runs a garbage collection on the peer's own node.
func (p *Peer) collect() error {
	if _, err := p.NodeRPC("repo/gc", "quiet=true"); err != nil {
		return fmt.Errorf("garbage collection on %s: %w", p.Name, err)
	}
	return nil
}

// checkComplete returns nil if every running peer holds every pin, with all blocks on its own node.
// It also returns the hashes of these blocks.
func (c *Cluster) checkComplete() (wanted map[string]bool, err error) {
	running := c.running()
	pins, err := running[0].Allocations()
	if err != nil {
		return nil, err
	}
	for root := range pins {
		if err := running[0].PinnedOn(root, len(running)); err != nil {
			return nil, err
		}
	}
	for _, p := range running {
		wanted = make(map[string]bool) // the same for each peer
		for root := range pins {
			if err := p.walk(root, wanted); err != nil {
				return nil, err
			}
		}
	}
	return wanted, nil
}

// checkCollected runs a garbage collection on every peer. It returns nil if only the blocks of pins
// and those of startBlocks are left.
func (c *Cluster) checkCollected(start map[string]bool) error {
	for _, p := range c.Peers {
		if err := p.collect(); err != nil {
			return err
		}
	}
	wanted, err := c.checkComplete()
	if err != nil {
		return fmt.Errorf("after the garbage collection: %w", err)
	}
	for _, p := range c.Peers {
		left, err := p.blocks()
		if err != nil {
			return err
		}
		var extra []cid.Cid
		for hash := range left {
			if !wanted[hash] && !start[hash] {
				extra = append(extra, cid.NewCidV1(cid.Raw, multihash.Multihash(hash)))
			}
		}
		if len(extra) > 0 {
			return fmt.Errorf("%s still has %d unpinned blocks after a garbage collection, such as %s",
				p.Name, len(extra), extra[0])
		}
	}
	return nil
}

// startBlocks returns the hashes of the blocks that new peers have.
func (c *Cluster) startBlocks() map[string]bool {
	c.t.Helper()
	all := make(map[string]bool)
	for _, p := range c.Peers {
		found, err := p.blocks()
		if err != nil {
			c.t.Fatal(err)
		}
		for hash := range found {
			all[hash] = true
		}
	}
	return all
}
