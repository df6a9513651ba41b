package repository

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"path"
	"time"
)

// The folders of a destination.
const (
	packsDir     = "packs"     // CAR files
	listsDir     = "lists"     // the blocks of each pack, with their links
	partsDir     = "parts"     // the large parts of snapshots
	snapshotsDir = "snapshots" // one small file for each, written last
	damagedDir   = "damaged"   // notes of the damage that checks and restores have found
)

// A name is a time and a random number. Names sort by time, and every file begins with one.
const (
	nameTime   = "20060102T150405.000Z"
	nameRandom = 4 // bytes
	nameLength = len(nameTime) + 1 + 2*nameRandom
)

// maxSkew is how far the time in a snapshot's ID may be moved, so that the ID sorts last.
const maxSkew = time.Minute

func newName(now time.Time) string {
	random := make([]byte, nameRandom)
	_, _ = rand.Read(random) // never fails: it crashes the process instead
	return now.UTC().Format(nameTime) + "-" + hex.EncodeToString(random)
}

// nameAfter returns a name that sorts after another one, even if a clock was wrong.
func nameAfter(last string, now time.Time) string {
	if earliest := timeOf(last).Add(time.Millisecond); now.Before(earliest) {
		now = earliest
	}
	return newName(now)
}

func isName(text string) bool {
	name, ok := nameOf(text + ".json")
	return ok && name == text
}

// nameOf returns the name that a file begins with. ok is false for a file of another program.
func nameOf(file string) (name string, ok bool) {
	base := path.Base(file)
	if len(base) <= nameLength || base[nameLength] != '.' || base[len(nameTime)] != '-' {
		return "", false
	}
	name = base[:nameLength]
	_, err := hex.DecodeString(name[len(nameTime)+1:])
	return name, err == nil && !timeOf(name).IsZero()
}

// timeOf returns the time in a name, or zero.
func timeOf(name string) time.Time {
	t, _ := time.Parse(nameTime, name[:min(len(name), len(nameTime))])
	return t
}

func packFile(name string) string     { return packsDir + "/" + name + ".car" }
func listFile(name string) string     { return listsDir + "/" + name + ".list" }
func snapshotFile(name string) string { return snapshotsDir + "/" + name + ".json" }

func partFile(name, part string) string { return partsDir + "/" + name + "." + part + ".zst" }

// packID is a short form of a pack's name, for the catalog.
type packID uint64

// noPack stands for the place of a block that no known pack has.
const noPack packID = 0

func idOf(name string) packID {
	sum := sha256.Sum256([]byte(name))
	return packID(binary.BigEndian.Uint64(sum[:]) | 1)
}
