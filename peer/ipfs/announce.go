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

// Announced selects the content that a node announces to the public network in each round.
type Announced struct {
	Files Keys               // the blocks of its share of the files; kubo would use its own root
	Mine  func(cid.Cid) bool // reports whether this node announces a pin
}

// announcing holds the node's selection once it is known.
type announcing struct {
	once      sync.Once
	known     chan struct{} // closed when selection is set
	selection *Announced    // nil: the node closed before it was set
}

func newAnnouncing() *announcing { return &announcing{known: make(chan struct{})} }

func (a *announcing) set(selection *Announced) {
	a.once.Do(func() { a.selection = selection; close(a.known) })
}

// whenKnown makes keys wait for the selection. Kubo calls it at startup and then once a day, and
// each result replaces all of kubo's stored keys.
func (a *announcing) whenKnown(keys provider.KeyChanFunc) provider.KeyChanFunc {
	return func(ctx context.Context) (<-chan cid.Cid, error) {
		select {
		case <-a.known:
			if a.selection != nil {
				return keys(context.WithValue(ctx, announcedKey{}, a.selection))
			}
		case <-ctx.Done():
		}
		return nil, context.Canceled
	}
}

// Announce sets the selection of a node, once. Until then the node announces the keys that it
// stored before its restart.
func Announce(node *core.IpfsNode, selection Announced) {
	node.Repo.(nodeRepo).announcing.set(&selection)
}

// announced receives kubo's own key source from fx. Keys is nil if announcing is off.
type announced struct {
	fx.In
	Keys provider.KeyChanFunc `optional:"true"`
	Repo nodeRepo
}

// replaceAnnounced removes the pins that other members announce. It adds the files if the node's
// strategy includes them.
func replaceAnnounced(kubos announced) (provider.KeyChanFunc, error) {
	own := kubos.Repo
	keys := kubos.Keys
	if keys == nil {
		return nil, nil
	}
	conf, err := own.Config()
	if err != nil {
		return nil, err
	}
	strategy := conf.Provide.Strategy.WithDefault(kuboconfig.DefaultProvideStrategy)
	if kuboconfig.MustParseProvideStrategy(strategy)&kuboconfig.ProvideStrategyMFS != 0 {
		keys = provider.NewPrioritizedProvider(keys, own.announcing.files)
	}
	return own.announcing.whenKnown(keys), nil
}

// announcedKey marks the context of an announcement. Its value is the selection.
type announcedKey struct{}

// ofMine removes the pins that other members announce, if ctx belongs to an announcement.
func ofMine(ctx context.Context, all <-chan pin.StreamedPin) <-chan pin.StreamedPin {
	selection, ok := ctx.Value(announcedKey{}).(*Announced)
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
func (a *announcing) files(ctx context.Context) (<-chan cid.Cid, error) {
	out := make(chan cid.Cid)
	go func() {
		defer close(out)
		// Unreadable blocks are announced in the next round.
		_ = a.selection.Files(ctx, func(c cid.Cid) error { return syncs.Send(ctx, out, c) })
	}()
	return out, nil
}
