package consensus

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"

	"github.com/hashicorp/raft"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// mirror is the pinset as a consumer of Next sees it.
type mirror struct {
	mu    sync.Mutex
	names map[clusterapi.Cid]string
}

func newMirror() *mirror { return &mirror{names: make(map[clusterapi.Cid]string)} }

// follow keeps the mirror up to date until the consensus closes.
func (l *life) follow(w *world) {
	err := l.reload()
	for skipped := 0; err == nil; {
		var ch pinset.Changes
		if ch, err = l.Next(authz.AsOperator(context.Background())); err != nil {
			break
		}
		if skipped++; w.broke.lostChanges && skipped%3 == 0 {
			continue
		}
		if ch.All {
			w.count(func(s *simStats) { s.Restores++ })
			err = l.reload()
			continue
		}
		for _, c := range ch.CIDs {
			if err = l.refresh(c); err != nil {
				break
			}
		}
	}
	if !errors.Is(err, ErrClosed) {
		w.fault("follow changes: %w", err)
	}
}

func (l *life) reload() error {
	names, err := pinNames(l.machine)
	l.mirror.mu.Lock()
	defer l.mirror.mu.Unlock()
	l.mirror.names = names
	return err
}

func (l *life) refresh(c clusterapi.Cid) error {
	p, err := l.Local().Get(context.Background(), c)
	l.mirror.mu.Lock()
	defer l.mirror.mu.Unlock()
	switch {
	case err == nil:
		l.mirror.names[c] = p.Name
	case errors.Is(err, state.ErrNotFound):
		delete(l.mirror.names, c)
	default:
		return err
	}
	return nil
}

// checkMirror compares the mirror with the state, which must not change meanwhile.
func (l *life) checkMirror() error {
	want, err := pinNames(l.machine)
	if err != nil {
		return err
	}
	l.mirror.mu.Lock()
	defer l.mirror.mu.Unlock()
	if !maps.Equal(l.mirror.names, want) {
		return fmt.Errorf("the consumer of changes has %v, the state %v", l.mirror.names, want)
	}
	return nil
}

func pinNames(pins PinReader) (map[clusterapi.Cid]string, error) {
	names := make(map[clusterapi.Cid]string)
	_, err := pins.Scan(authz.AsOperator(context.Background()), pinset.Query{},
		func(p clusterapi.Pin) error {
			names[p.Cid] = p.Name
			return nil
		})
	return names, err
}

// stateBytes returns the whole state.
func stateBytes(c *Consensus) (string, error) {
	var b bytes.Buffer
	err := c.machine.Backup(&b)
	return b.String(), err
}

func extraEntry(index uint64, data []byte) *raft.Log {
	return &raft.Log{Index: index, Type: raft.LogCommand, Data: data}
}
