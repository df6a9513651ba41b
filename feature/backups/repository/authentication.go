package repository

import (
	"bytes"
	"crypto/hmac"
	"encoding/hex"
	"encoding/json"
	"errors"

	"github.com/underlay/underlay/api"
)

// The MAC in a snapshot's file is computed over that file with an empty MAC. Blocks need none,
// because the authenticated roots name them by their hashes.

// errRotated reports that an unpublished snapshot is sealed with a secret that is no longer
// current.
var errRotated = errors.New("the cluster's secret has changed during the backup")

// Secrets are the cluster's secrets, see package secrets.
type Secrets interface {
	// Mark returns the fingerprint of the current secret.
	Mark() string
	// Code returns the MAC of a text under the secret with the fingerprint mark, or nil if it is
	// unknown.
	Code(mark string, text []byte) []byte
}

// AuthenticatedRange describes a cluster's own snapshots. The cluster has authenticated each one
// from the rank From on, and knows their secrets up to the rank To.
type AuthenticatedRange struct {
	Cluster, From, To string
	ID                string // a snapshot that the cluster has authenticated, whatever its file says
}

func (r AuthenticatedRange) hadMAC(s Snapshot) bool {
	return s.ID == r.ID || s.Cluster == r.Cluster && r.beganBefore(s)
}

func (r AuthenticatedRange) beganBefore(s Snapshot) bool {
	return r.From != "" && s.Rank() >= r.From
}

// hadKnownSecret is false for the snapshots that a copy of the cluster has made since.
func (r AuthenticatedRange) hadKnownSecret(s Snapshot) bool {
	return s.ID == r.ID || r.hadMAC(s) && s.Rank() <= r.To
}

// encode returns the file of a snapshot, with its MAC.
func (repo *Repository) encode(s Snapshot) ([]byte, error) {
	s.MAC = ""
	text, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return nil, err
	}
	code := repo.o.Secrets.Code(s.SecretMark, append(text, '\n'))
	if code == nil || repo.o.Secrets.Mark() != s.SecretMark {
		return nil, errRotated
	}
	s.MAC = hex.EncodeToString(code)
	text, err = json.MarshalIndent(s, "", "  ")
	return append(text, '\n'), err
}

// authenticate compares a snapshot's file with its MAC.
func (repo *Repository) authenticate(s Snapshot, file []byte) string {
	if s.MAC == "" {
		if s.needsMAC() || repo.o.Authenticated.hadMAC(s) {
			return api.Stripped
		}
		return api.Unauthenticated
	}
	want := repo.o.Secrets.Code(s.SecretMark, bytes.Replace(file, []byte(s.MAC), nil, 1))
	switch {
	case want == nil && !repo.o.Authenticated.hadKnownSecret(s):
		return api.OtherSecret
	case want == nil || !hmac.Equal([]byte(s.MAC), hex.AppendEncode(nil, want)):
		return api.Forged
	}
	return api.Authentic
}

// needsMAC reports whether a snapshot has fields that are only written together with a MAC.
func (s Snapshot) needsMAC() bool {
	return s.SecretMark+s.SortsAs != "" || len(s.Sizes)+len(s.Privatized) > 0
}

// isTampered reports whether a snapshot has certainly been changed. Any other suspect one looks
// exactly like a backup during a rollback to release 0.4, which also resets the range.
func (repo *Repository) isTampered(s Snapshot) bool {
	return s.Suspect() && (s.MAC != "" || s.needsMAC() || repo.o.Authenticated.beganBefore(s))
}

// findStripped marks the snapshots without a MAC that follow one with a MAC.
func findStripped(all []Snapshot) {
	coded := false
	for i, s := range all {
		if coded && s.Authentication == api.Unauthenticated {
			all[i].Authentication = api.Stripped
		}
		coded = coded || s.MAC != ""
	}
}

// Suspect reports whether somebody without the secret may have changed a snapshot.
func (s Summary) Suspect() bool {
	return s.Authentication == api.Stripped || s.Authentication == api.Forged
}
