package secrets

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/link"
)

// rotationCheckInterval is the interval at which the leader checks for an unfinished secret
// rotation.
const rotationCheckInterval = time.Second

// RotationTask returns the leader task that completes a secret rotation: it seals all values with
// the newest data key, and locks out the earlier secrets as soon as no member needs them.
func (s *Secrets) RotationTask() leadertask.Task {
	return leadertask.Task{Name: "complete the change of the cluster's secret",
		Every: rotationCheckInterval, Begin: func() { s.resealedRevision = 0 }, Do: s.finishRotation}
}

func (s *Secrets) finishRotation(ctx context.Context) (more bool, err error) {
	stored, err := s.table().Get(consensus.WithStale(ctx), ringID)
	if err != nil || stored.Revision == 0 {
		return false, err
	}
	now := s.active.Load()
	if s.resealedRevision != stored.Revision {
		if now, err = s.Keyring(); err == nil {
			more, err = s.reseal(ctx, now)
		}
		if err != nil || more {
			return more, err
		}
		s.resealedRevision = stored.Revision
	}
	if now.OldInUse == 0 {
		return false, nil
	}
	members, err := s.members.SecretsOfMembers(ctx)
	if err != nil {
		return false, err
	}
	for _, m := range members {
		if m.Fingerprint != link.Fingerprint(now.Secrets[0]) {
			return true, nil
		}
	}
	return false, s.replace(ctx, func(r ring) (ring, error) {
		if r.position(now.Secrets[0]) == 0 { // the secret has not changed again
			r.OldInUse = 0
		}
		return r, nil
	})
}

// reseal reseals values that have an earlier data key with the newest one. It returns true if one
// of them has changed meanwhile.
func (s *Secrets) reseal(ctx context.Context, now *Keyring) (more bool, err error) {
	prefixes := []string{space.S3Keys}
	for _, kind := range space.All() {
		if kind.Sealed {
			prefixes = append(prefixes, kind.Name+"/")
		}
	}
	for _, prefix := range prefixes {
		values, err := s.state.Values(consensus.WithStale(ctx), prefix)
		if err != nil {
			return false, err
		}
		var ops []pinset.Op
		for _, v := range values {
			if data := now.Reseal(v.Key, v.Data); !bytes.Equal(data, v.Data) {
				ops = append(ops, pinset.SetValueOp(v.Key, data).IfRevision(v.Revision))
			}
		}
		if len(ops) == 0 {
			continue
		}
		done, err := s.state.Commit(ctx, consensus.CommitOptions{}, ops...)
		if err != nil {
			return false, err
		}
		for _, err := range done.Errs {
			more = more || err != nil
		}
	}
	return more, nil
}

// Reseal returns a replicated value with its secret sealed by the newest data key. Other values
// stay as they are.
func (r *Keyring) Reseal(key string, data []byte) []byte {
	switch {
	case len(r.sealers) == 1:
	case space.Of(key).Sealed:
		return r.sealAgain(key, data)
	case strings.HasPrefix(key, space.S3Keys):
		var fields map[string]json.RawMessage
		var sealed []byte
		if json.Unmarshal(data, &fields) == nil && json.Unmarshal(fields["sealed"], &sealed) == nil {
			// Replacing the text keeps the record's version and its other fields.
			text := base64.StdEncoding.AppendEncode
			return bytes.Replace(data, text(nil, sealed), text(nil, r.sealAgain(key, sealed)), 1)
		}
	}
	return data
}

func (r *Keyring) sealAgain(key string, sealed []byte) []byte {
	if _, err := r.sealers[0].Open(key, sealed); err == nil {
		return sealed
	}
	plain, err := r.open(key, sealed)
	if err != nil { // it is not sealed, or its data key is unknown
		return sealed
	}
	return r.Seal(key, plain)
}

// proofKey is the key for which a proof is sealed.
const proofKey = "backup"

// Proof returns the data that lets clusters with the same secret open a backup's values.
func (r *Keyring) Proof() ([]byte, error) {
	now := r.ring
	if len(now.Keys) == 1 { // a cluster of a release before 0.3 opens it too
		return r.Seal(proofKey, nil), nil
	}
	now.OldInUse = 0
	w, err := now.wrap()
	if err != nil {
		return nil, err
	}
	return json.Marshal(w)
}

// ringOf returns the ring in a proof, if one of this cluster's secrets opens it.
func (s *Secrets) ringOf(proof []byte) (_ ring, ours bool) {
	var w sealedRing
	if json.Unmarshal(proof, &w) != nil {
		return ring{}, false
	}
	theirs, err := w.open(s.active.Load().Secrets)
	return theirs, err == nil
}

// Opener returns the function that decrypts a backup's values, if this cluster can decrypt the
// backup's proof. Unlike Accept it changes nothing.
func (s *Secrets) Opener(proof []byte) (open func(string, []byte) ([]byte, error), ours bool) {
	if _, err := s.Open(proofKey, proof); err == nil {
		return s.Open, true
	}
	theirs, ours := s.ringOf(proof)
	var all Keyring
	for _, key := range theirs.Keys {
		sealer, err := seal.New(key)
		if err != nil {
			return nil, false
		}
		all.sealers = append(all.sealers, sealer)
	}
	return all.open, ours && len(all.sealers) > 0
}

// Accept reports whether this cluster can open the values of a backup with a proof. It imports
// missing data keys.
func (s *Secrets) Accept(ctx context.Context, proof []byte) (bool, error) {
	if _, err := s.Open(proofKey, proof); err == nil {
		return true, nil
	}
	theirs, ours := s.ringOf(proof)
	if !ours {
		return false, nil
	}
	missingKeys := func(r ring) (missing [][]byte) {
		for _, key := range theirs.Keys {
			if position(r.Keys, key) < 0 {
				missing = append(missing, key)
			}
		}
		return missing
	}
	if len(missingKeys(s.active.Load().ring)) == 0 {
		return true, nil
	}
	return true, s.replace(ctx, func(r ring) (ring, error) {
		r.Keys = append(r.Keys[:len(r.Keys):len(r.Keys)], missingKeys(r)...)
		return r, nil
	})
}
