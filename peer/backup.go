package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/members/secrets"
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
	keys, err := p.secrets.Keyring()
	if err != nil {
		return nil, err
	}
	proof, err := keys.Proof()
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
			return backup.Write(w, p.savedState(ctx, keys, proof, used))
		})
	}, nil
}

// savedState returns the content of a backup.
func (p *Peer) savedState(ctx context.Context, keys *secrets.Keyring, proof []byte,
	used map[string]uint64) backup.Source {
	return backup.Source{
		Taken: time.Now(), Seal: proof, Used: used, Private: !p.opts.Public,
		Values: func(f func(backup.Value) error) error { return p.eachSavedValue(ctx, keys, f) },
		Pins:   func(f func(backup.Pin) error) error { return pins.EachSaved(ctx, p.consensus, f) },
	}
}

// eachSavedValue calls write with the replicated values, and seals the confidential ones. It
// reseals values itself, because the leader may not have done that since a change of the secret.
func (p *Peer) eachSavedValue(ctx context.Context, keys *secrets.Keyring,
	write func(backup.Value) error) error {
	out := &backup.SealingWriter{Write: write, SealKey: keys.Seal}
	err := pins.EachValue(ctx, p.consensus, "", pins.EndOfKeys, func(key string, data []byte) error {
		confidential, err := p.pinset.Resources.IsConfidential(ctx, key)
		if err != nil {
			return err
		}
		return out.Add(backup.Value{Key: key, Data: keys.Reseal(key, data)}, confidential)
	})
	if err != nil {
		return err
	}
	return out.Flush()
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
		Members:       p.members, Now: p.Now, PublicByDefault: p.opts.PublicByDefault}, r)
}

// TakeOver ends the trial of a restore, see package trial. It does nothing in any other cluster.
func (p *Peer) TakeOver(ctx context.Context) error {
	authz.Describe(ctx, "take over from the original cluster")
	mark, err := trial.Read(ctx, p.consensus)
	if err != nil || mark.Revision == 0 {
		return err
	}
	if unfinished, err := restore.IsUnfinished(ctx, p.consensus, p.Now()); err != nil || unfinished {
		return cmp.Or(err, errRestoring)
	}
	// The names are signed first, so that an interrupted take-over leaves the trial and its alert.
	announce, err := p.ipns.Outrank(authz.AsOperator(ctx), mark.Value.Taken)
	if err != nil {
		return err
	}
	if err := records.Commit(ctx, p.consensus, trial.EndOp(mark)); err != nil {
		return fmt.Errorf("end the trial: %w", err)
	}
	// The announcements check for a trial in this peer's applied state.
	if err := p.consensus.Barrier(ctx); err != nil {
		return err
	}
	announce()
	return nil
}

var errRestoring = httperr.With(http.StatusConflict, errors.New("a restore has not ended; wait "+
	"for it, or repeat it if it was interrupted"))
