package ipfs

import (
	"crypto/sha256"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// pinFilesOf ties the blocks of a closed repository to its other stores, which volume observes.
func pinFilesOf(repo string, volume *disk.Volume) packs.PinFiles {
	return packs.PinFiles{AtOpen: fingerprintOf(repo), AtClose: func() packs.Fingerprint {
		if volume.Unsaved() { // the files list other pins than the proven ones
			return packs.Fingerprint{}
		}
		return fingerprintOf(repo)
	}}
}

// fingerprintOf identifies the files of a closed repository that say which content the node holds:
// the local pins, the datastore with the trees of files, and the list of adopted repositories.
func fingerprintOf(repo string) packs.Fingerprint {
	sum := database.Fingerprint(repo, pinDir, datastoreDir, blocks.AdoptedFile)
	return packs.Fingerprint(sum[:])
}

// LocalPinsFingerprint identifies the local pins of a closed repository. Each start changes it.
func LocalPinsFingerprint(repo string) [sha256.Size]byte {
	return database.Fingerprint(repo, pinDir)
}
