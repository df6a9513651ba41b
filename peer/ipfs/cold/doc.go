// Package cold talks to the place in which peers keep their cold packs: a bucket or a directory. It
// stores whole objects and reads ranges of them. Package packs selects the packs to upload.
//
// Each folder of packs is a store with a random ID, and uses only its own prefix:
//
//	ID/store.json        names the cluster and the peer
//	ID/packs/NAME.car    a pack; NAME is random, so no object is ever replaced
//	ID/lists/NAME.list   the list of its blocks
//	ID/tokens/TIME-NAME  empty; shows which disks use the store
//
// Promise: every request has a deadline, also in a directory that hangs. A directory that has lost
// the file store.json is neither listed nor written, because it may be an empty mount point. The
// directory of a place is never created. Files of others in a store are neither listed nor removed.
//
// Start reading at place.go; store.go has the objects of one store, reads.go reads ahead, tokens.go
// detects copies of a disk, room.go measures the volume, and survey.go lists and removes whole
// stores.
package cold
