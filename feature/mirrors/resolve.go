package mirrors

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	dht "github.com/libp2p/go-libp2p-kad-dht"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// maxSequences is the number of IPNS names above which a mirror forgets the unused ones.
const maxSequences = 64

// resolve returns the current root of a source that is a path. It resolves one name at a time, to
// check each against the denylists and against its highest sequence number.
func (rf *refresh) resolve(ctx context.Context) (cid.Cid, error) {
	p, err := path.NewPath(rf.record.Source)
	for steps := 0; err == nil; steps++ {
		switch {
		case steps > namesys.DefaultDepthLimit:
			return cid.Undef, fmt.Errorf("resolve %s: %w", rf.record.Source, namesys.ErrResolveRecursion)
		case rf.o.DeniesPath(p.String()):
			return cid.Undef, fmt.Errorf("%s is %w", p, errDenied)
		case !p.Mutable():
			return rf.resolveBelow(ctx, p)
		}
		p, err = rf.resolveName(ctx, p)
	}
	return cid.Undef, fmt.Errorf("resolve %s: %w", rf.record.Source, err)
}

// resolveName replaces the name in a path with its target.
func (rf *refresh) resolveName(ctx context.Context, p path.Path) (path.Path, error) {
	ctx, cancel := context.WithTimeout(ctx, rf.bounds.stallTime)
	defer cancel()
	if err := parse.CheckWords(p.String()); err != nil {
		return nil, err
	}
	if name, err := ipns.NameFromString(p.Segments()[1]); err == nil {
		target, err := rf.resolveIPNS(ctx, name)
		if err != nil {
			return nil, err
		}
		return path.Join(target, p.Segments()[2:]...)
	}
	names, err := rf.peer.UncachedNames()
	if err != nil {
		return nil, err
	}
	found, err := names.Resolve(ctx, p, namesys.ResolveWithDepth(1))
	if err != nil && !errors.Is(err, namesys.ErrResolveRecursion) {
		return nil, err
	}
	return found.Path, nil
}

func (rf *refresh) resolveIPNS(ctx context.Context, name ipns.Name) (path.Path, error) {
	found, err := rf.peer.IPNS().Node().Routing.SearchValue(ctx, string(name.RoutingKey()),
		dht.Quorum(namesys.DefaultResolverDhtRecordCount))
	if err != nil {
		return nil, transientError{err}
	}
	var best []byte
	for best = range found { // each record is valid, and better than the one before
	}
	if best == nil {
		return nil, transientError{errors.New("no node has sent a valid record of the name")}
	}
	record, err := ipns.UnmarshalRecord(best)
	if err != nil {
		return nil, err
	}
	sequence, err := record.Sequence()
	if err != nil {
		return nil, err
	}
	if highest := rf.record.Sequences[name.String()]; sequence < highest {
		return nil, fmt.Errorf("the record has the sequence number %d, but an earlier one had %d; to "+
			"accept it, repeat the source with \"underlay mirrors set --source\"", sequence, highest)
	}
	rf.sequences[name.String()] = sequence
	return record.Value()
}

// resolveBelow returns the CID at an immutable path.
func (rf *refresh) resolveBelow(ctx context.Context, p path.Path) (cid.Cid, error) {
	ctx, cancel := context.WithTimeout(blocks.CacheOnly(ctx), rf.bounds.stallTime)
	defer cancel()
	immutable, err := path.NewImmutablePath(p)
	if err != nil {
		return cid.Undef, err
	}
	rf.reader.top = immutable.RootCid()
	c, rest, err := rf.peer.Node().UnixFSPathResolver.ResolveToLastNode(ctx, immutable)
	if err == nil && len(rest) > 0 {
		err = errors.New("the path ends inside a block")
	}
	if err != nil {
		return cid.Undef, fmt.Errorf("resolve %s: %w", p, err)
	}
	return c, nil
}

// noteSequences adds the sequence numbers that a refresh has seen.
func (m *mirror) noteSequences(seen map[string]uint64) {
	if len(seen) > 0 && (m.Sequences == nil || len(m.Sequences) > maxSequences) {
		m.Sequences = make(map[string]uint64)
	}
	maps.Copy(m.Sequences, seen)
}
