package peer

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/peer/shared/denylist"
)

// InReadSnapshot calls f with a context under which all reads of the replicated state see one point
// in time, see [consensus.Consensus.InReadSnapshot].
func (p *Peer) InReadSnapshot(ctx context.Context, f func(ctx context.Context) error) error {
	return p.consensus.InReadSnapshot(ctx, f)
}

// Backup returns a function that writes the pinset and the other replicated values as a backup
// file. The file has the state as of the call of that function. If ctx comes from InReadSnapshot,
// it has the state of that snapshot instead. Backup fails at once if this peer cannot read the
// state.
func (p *Peer) Backup(ctx context.Context) (write func(io.Writer) error, err error) {
	if _, err := p.consensus.Pins(ctx); err != nil {
		return nil, err
	}
	proof, err := p.secrets.Proof()
	if err != nil {
		return nil, err
	}
	cluster, err := p.members.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	used := make(map[string]uint64)
	for _, m := range cluster.Members {
		used[m.ID.String()] = m.Used
	}
	return func(w io.Writer) error {
		return p.InReadSnapshot(ctx, func(ctx context.Context) error {
			return backup.Write(w, p.savedState(ctx, proof, used))
		})
	}, nil
}

// savedState returns the content of a backup.
func (p *Peer) savedState(ctx context.Context, proof []byte, used map[string]uint64) backup.Source {
	return backup.Source{
		Taken: time.Now(), Seal: proof, Used: used,
		Values: func(f func(backup.Value) error) error {
			save := p.backupSealer(ctx)
			return pins.EachValue(ctx, p.consensus, "", pins.EndOfKeys, func(key string, data []byte) error {
				v, err := save(backup.Value{Key: key, Data: data})
				if err != nil {
					return err
				}
				return f(v)
			})
		},
		Pins: func(f func(backup.Pin) error) error { return pins.EachSaved(ctx, p.consensus, f) },
	}
}

// These labels are passed to seal.Sealer.Seal, so that data sealed for one purpose cannot be opened
// for another. backupValueLabel is for a backup's confidential values, and backupKeyLabel for the
// key that encrypts them.
const (
	backupValueLabel = "backup value"
	backupKeyLabel   = "backup key"
)

// backupSealer returns a function that encrypts the values of one backup for which
// Registry.IsConfidential is true. Each backup has its own key, because one key may safely seal
// only a few billion values.
func (p *Peer) backupSealer(ctx context.Context) func(backup.Value) (backup.Value, error) {
	var own *seal.Sealer
	return func(v backup.Value) (saved backup.Value, err error) {
		confidential, err := p.pinset.Resources.IsConfidential(ctx, v.Key)
		if err != nil || !confidential {
			return v, err
		}
		if own == nil {
			key := make([]byte, seal.KeyLen)
			// rand.Read never returns an error: it crashes the process instead.
			_, _ = rand.Read(key)
			saved.With = p.secrets.Seal(backupKeyLabel, key)
			if own, err = seal.New(key); err != nil {
				return saved, err
			}
		}
		plain, err := json.Marshal(v)
		saved.Sealed = own.Seal(backupValueLabel, plain)
		return saved, err
	}
}

// backupOpener returns a function that decrypts confidential values, for one pass over a backup.
func backupOpener(unseal restore.Unseal) func(backup.Value) (backup.Value, error) {
	var own *seal.Sealer
	return func(saved backup.Value) (v backup.Value, err error) {
		if saved.Sealed == nil {
			return saved, nil
		}
		if own == nil {
			key, err := unseal(backupKeyLabel, saved.With)
			if err != nil {
				return v, restore.ErrOtherSecret
			}
			if own, err = seal.New(key); err != nil {
				return v, err
			}
		}
		plain, err := own.Open(backupValueLabel, saved.Sealed)
		if err != nil {
			return v, err
		}
		err = json.Unmarshal(plain, &v)
		return v, err
	}
}

// RestoreRequest describes a restore.
type RestoreRequest = restore.Request

// Accounts has the methods of the accounts feature that a restore needs.
type Accounts = restore.Accounts

// Restore restores a backup, or one item in it such as a bucket. It can also add the pins of an
// export from IPFS Cluster, see [restore.Run]. After an error it may be repeated.
func (p *Peer) Restore(ctx context.Context, r RestoreRequest) (api.Restored, error) {
	return restore.Run(ctx, restore.Cluster{State: p.consensus, Pins: p.pinset, Secrets: p.secrets,
		RuleProviders: []restore.RuleProvider{denylist.RuleProvider{}, p.ipns, p.settings},
		NewDecrypter:  backupOpener, Now: p.Now}, r)
}
