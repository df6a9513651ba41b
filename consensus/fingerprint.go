package consensus

import (
	"crypto/sha256"

	"github.com/underlay/underlay/internal/database"
)

// StateFingerprint identifies the closed state below Options.Dir. Each start changes it.
func StateFingerprint(dir string) [sha256.Size]byte { return database.Fingerprint(dir, stateDir) }
