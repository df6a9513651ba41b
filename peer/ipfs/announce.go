package ipfs

import (
	"context"
	"sync"

	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/boxo/provider"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"go.uber.org/fx"

	"github.com/underlay/underlay/internal/syncs"
)

// Keys calls f for each of many CIDs, until f fails.
type Keys func(ctx context.Context, f func(cid.Cid) error) error

// AnnounceSelection selects the content that a node announces to the public network in each round.
type AnnounceSelection struct {
	Files Keys               // the blocks of its share of the files; kubo would use its own root
	Mine  func(cid.Cid) bool // reports whether this node announces a pin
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
	node.Repo.(nodeRepo).announce.set(&selection)
}

// kuboKeySource receives kubo's own key source from fx. Keys is nil if announcing is off.
type kuboKeySource struct {
	fx.In
	Keys provider.KeyChanFunc `optional:"true"`
	Repo nodeRepo
}

// replaceAnnounced removes the pins that other members announce. It adds the files if the node's
// strategy includes them.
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
	if kuboconfig.MustParseProvideStrategy(strategy)&kuboconfig.ProvideStrategyMFS != 0 {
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
