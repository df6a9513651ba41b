package ipfs

import (
	"context"
	"errors"
	"sync"

	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/boxo/provider"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"go.uber.org/fx"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// Keys calls f for each of many CIDs, until f fails.
type Keys func(ctx context.Context, f func(cid.Cid) error) error

// AnnounceSelection selects the content that a node announces to the public network in each round.
type AnnounceSelection struct {
	Files Keys               // the blocks of its share of the files; kubo would use its own root
	Mine  func(cid.Cid) bool // reports whether this node announces a pin

	node *core.IpfsNode // set by Announce
}

// announceState holds the node's selection once it is known.
type announceState struct {
	once      sync.Once
	known     chan struct{}      // closed when selection is set
	selection *AnnounceSelection // nil: the node closed before it was set
}

func newAnnounceState() *announceState { return &announceState{known: make(chan struct{})} }

func (a *announceState) set(selection *AnnounceSelection) {
	a.once.Do(func() { a.selection = selection; close(a.known) })
}

// whenKnown makes keys wait for the selection. Kubo calls it at startup and then once a day, and
// each result replaces all of kubo's stored keys.
func (a *announceState) whenKnown(keys provider.KeyChanFunc) provider.KeyChanFunc {
	return func(ctx context.Context) (<-chan cid.Cid, error) {
		select {
		case <-a.known:
			if a.selection != nil {
				return keys(context.WithValue(ctx, selectionKey{}, a.selection))
			}
		case <-ctx.Done():
		}
		return nil, context.Canceled
	}
}

// Announce sets the selection of a node, once. Until then the node announces the keys that it
// stored before its restart.
func Announce(node *core.IpfsNode, selection AnnounceSelection) {
	selection.node = node
	node.Repo.(nodeRepo).announce.set(&selection)
}

// kuboKeySource receives kubo's own key source from fx. Keys is nil if announcing is off.
type kuboKeySource struct {
	fx.In
	Keys provider.KeyChanFunc `optional:"true"`
	Repo nodeRepo
}

// replaceAnnounced removes the pins that other members announce. It adds the files if the node's
// strategy includes them. For the usual strategies it replaces kubo's source, which keeps all its
// CIDs in memory several times.
func replaceAnnounced(inner kuboKeySource) (provider.KeyChanFunc, error) {
	own := inner.Repo
	keys := inner.Keys
	if keys == nil {
		return nil, nil
	}
	conf, err := own.Config()
	if err != nil {
		return nil, err
	}
	strategy := conf.Provide.Strategy.WithDefault(kuboconfig.DefaultProvideStrategy)
	switch flags := kuboconfig.MustParseProvideStrategy(strategy); {
	case flags == kuboconfig.ProvideStrategyRoots,
		flags&^kuboconfig.ProvideStrategyMFS == kuboconfig.ProvideStrategyPinned:
		keys = own.announce.selected(flags)
	case flags&kuboconfig.ProvideStrategyMFS != 0:
		keys = provider.NewPrioritizedProvider(keys, own.announce.files)
	}
	return own.announce.whenKnown(keys), nil
}

// selectionKey marks the context of an announcement. Its value is the selection.
type selectionKey struct{}

// filterAnnounced removes the pins that other members announce, if ctx belongs to an announcement.
func filterAnnounced(ctx context.Context, all <-chan pin.StreamedPin) <-chan pin.StreamedPin {
	selection, ok := ctx.Value(selectionKey{}).(*AnnounceSelection)
	if !ok {
		return all
	}
	mine := make(chan pin.StreamedPin)
	go func() {
		defer close(mine)
		for s := range all {
			if (s.Err != nil || selection.Mine(s.Pin.Key)) && syncs.Send(ctx, mine, s) != nil {
				return
			}
		}
	}()
	return mine
}

// files implements provider.KeyChanFunc.
func (a *announceState) files(ctx context.Context) (<-chan cid.Cid, error) {
	out := make(chan cid.Cid)
	go func() {
		defer close(out)
		// Unreadable blocks are announced in the next round.
		_ = a.selection.Files(ctx, func(c cid.Cid) error { return syncs.Send(ctx, out, c) })
	}()
	return out, nil
}

// selected returns the source of the keys for the strategies roots, pinned and pinned+mfs.
func (a *announceState) selected(flags kuboconfig.ProvideStrategy) provider.KeyChanFunc {
	return func(ctx context.Context) (<-chan cid.Cid, error) {
		out := make(chan cid.Cid)
		go func() {
			defer close(out)
			sent := dags.Visits{Dir: a.selection.node.Repo.Path()}
			defer sent.Close()
			send := func(c cid.Cid) error {
				if first, err := sent.Add(c); !first {
					return err
				}
				return syncs.Send(ctx, out, c)
			}
			// After a failed read, the rest is announced in the next round.
			_ = eachPinned(ctx, a.selection.node, flags == kuboconfig.ProvideStrategyRoots, send)
			if flags&kuboconfig.ProvideStrategyMFS != 0 {
				_ = a.selection.Files(ctx, send)
			}
		}()
		return out, nil
	}
}

// eachPinned calls f with the roots of the node's pins, and then with the blocks below them unless
// onlyRoots is set. It may repeat a block.
func eachPinned(ctx context.Context, node *core.IpfsNode, onlyRoots bool,
	f func(cid.Cid) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	each := func(list func(context.Context, bool) <-chan pin.StreamedPin,
		do func(cid.Cid) error) error {
		for s := range list(ctx, false) {
			if s.Err != nil {
				return s.Err
			}
			if err := do(s.Pin.Key); err != nil {
				return err
			}
		}
		return nil
	}
	err := errors.Join(each(node.Pinning.RecursiveKeys, f), each(node.Pinning.DirectKeys, f))
	if err != nil || onlyRoots {
		return err
	}
	w := newListingWalk(node.Blockstore, node.Repo.Path(), f)
	defer w.close()
	err = each(node.Pinning.RecursiveKeys, func(root cid.Cid) error { return w.add(ctx, root) })
	if err != nil {
		return err
	}
	return w.finish(ctx)
}
