package ipfs

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/provider"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/repo"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/testkit"
)

// strategyRepo is a repository with one setting.
type strategyRepo struct {
	repo.Repo
	strategy string
}

func (r strategyRepo) Config() (*kuboconfig.Config, error) {
	conf := &kuboconfig.Config{}
	conf.Provide.Strategy = kuboconfig.NewOptionalString(r.strategy)
	return conf, nil
}

// A node announces its own pins, and the files if its strategy includes them.
func TestFilesAreAnnounced(t *testing.T) {
	pinned, file := cid.MustParse("QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"),
		cid.MustParse("QmVZLmm8zQWFYcPCLiVRPjMVpxSQmnDbSCCbpHbXaKSuy6")
	inner := provider.KeyChanFunc(func(context.Context) (<-chan cid.Cid, error) {
		out := make(chan cid.Cid, 1)
		out <- pinned
		close(out)
		return out, nil
	})
	node := newNode(t)
	pins := newPins(t, node)
	store := func(p clusterapi.Pin) {
		testkit.Must(t, pins.PinOnto(t.Context(), p, clusterapi.CidUndef))
	}
	mine, direct, others := addTree(t, node, "mine"), addTree(t, node, "direct"), addTree(t, node, "x")
	store(pinOf(mine.root, clusterapi.PinModeRecursive))
	store(pinOf(direct.root, clusterapi.PinModeDirect))
	store(pinOf(others.root, clusterapi.PinModeRecursive))
	roots := []cid.Cid{mine.root.Cid(), direct.root.Cid()}
	blocks := append(roots[:2:2], mine.left.Cid(), mine.right.Cid())
	for strategy, want := range map[string][]cid.Cid{"mfs": {pinned, file}, "all": {pinned},
		"pinned+mfs": append(blocks[:4:4], file), "pinned": blocks, "roots": roots} {
		own := nodeRepo{Repo: strategyRepo{strategy: strategy}, announce: newAnnounceState(),
			hideBootstrap: new(atomic.Bool),
			starting:      new(atomic.Bool)}
		all, err := replaceAnnounced(kuboKeySource{Keys: inner, Repo: own})
		if err != nil {
			t.Fatal(err)
		}
		early, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		if _, err := all(early); err == nil {
			t.Errorf("%s answers before the selection is known", strategy)
		}
		cancel()
		own.announce.set(&AnnounceSelection{node: node,
			Mine:  func(c cid.Cid) bool { return c != others.root.Cid() },
			Files: func(_ context.Context, f func(cid.Cid) error) error { return f(file) }})
		stream, err := all(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got []cid.Cid
		for c := range stream {
			got = append(got, c)
		}
		isMissing := func(c cid.Cid) bool { return !slices.Contains(got, c) }
		if len(got) != len(want) || slices.ContainsFunc(want, isMissing) {
			t.Errorf("%s announces %v, want %v", strategy, got, want)
		}
	}
}
