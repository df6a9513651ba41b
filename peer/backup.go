package peer

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/underlay/underlay/internal/httperr"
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
				v, err := p.savedValue(ctx, key, data)
				if err != nil {
					return err
				}
				return f(v)
			})
		},
		Pins: func(f func(backup.Pin) error) error { return p.pinset.EachSaved(ctx, f) },
	}
	return func(w io.Writer) error { return backup.Write(w, source) }, nil
}

// savedPlace is the place for which a backup seals confidential values.
const savedPlace = "backup value"

// savedValue returns a value as a backup has it.
func (p *Peer) savedValue(ctx context.Context, key string, data []byte) (backup.Value, error) {
	v := backup.Value{Key: key, Data: data}
	confidential, err := p.pinset.IsConfidential(ctx, key)
	if err != nil || !confidential {
		return v, err
	}
	plain, err := json.Marshal(v)
	if err != nil {
		return v, err
	}
	return backup.Value{Sealed: p.secrets.Seal(savedPlace, plain)}, nil
}

// openSaved is the inverse of savedValue.
func (p *Peer) openSaved(saved backup.Value) (v backup.Value, err error) {
	if saved.Sealed == nil {
		return saved, nil
	}
	plain, err := p.secrets.Open(savedPlace, saved.Sealed)
	if err != nil {
		return v, httperr.With(http.StatusConflict, errOtherSecret)
	}
	err = json.Unmarshal(plain, &v)
	return v, err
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
