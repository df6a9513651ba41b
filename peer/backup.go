package peer

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/underlay/underlay/peer/pins/backup"
)

// Backup returns a function that writes the pinset and the shared values to a file. It fails at
// once if this peer cannot read them now.
func (p *Peer) Backup(ctx context.Context) (write func(io.Writer) error, err error) {
	if _, err := p.hasPins(ctx); err != nil {
		return nil, err
	}
	proof, err := p.secrets.Proof()
	if err != nil {
		return nil, err
	}
	source := backup.Source{
		Taken: time.Now(), Seal: proof,
		Values: func(f func(backup.Value) error) error {
			return p.pinset.EachValue(ctx, func(key string, data []byte) error {
				return f(backup.Value{Key: key, Data: data})
			})
		},
		Pins: func(f func(backup.Pin) error) error { return p.pinset.EachSaved(ctx, f) },
	}
	return func(w io.Writer) error { return backup.Write(w, source) }, nil
}

// hasPins reports whether the cluster has a pin.
func (p *Peer) hasPins(ctx context.Context) (bool, error) {
	err := p.pinset.EachSaved(ctx, func(backup.Pin) error { return errStopped })
	if errors.Is(err, errStopped) {
		return true, nil
	}
	return false, err
}

// errStopped ends a listing early.
var errStopped = errors.New("the listing was stopped")
