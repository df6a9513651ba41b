package kuborepo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/filestore"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/keystore"
	"github.com/ipfs/boxo/namesys"
	pin "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/core/node"
	"github.com/ipld/go-ipld-prime"
	"github.com/ipld/go-ipld-prime/codec/dagcbor"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// State is everything in a repository besides its blocks.
type State struct {
	Config map[string]any
	repo   *Repo
	db     database
}

// State opens the state, which the caller must close. It fails while kubo runs.
func (r *Repo) State() (*State, error) {
	s := &State{repo: r, db: r.db}
	err := r.read("config", &s.Config)
	if err == nil && r.prefix != blockstore.BlockPrefix {
		s.db, err = r.openDatabase(r.root)
	}
	if err != nil {
		return nil, fmt.Errorf("read the pins of %s: %w", r.Dir, err)
	}
	return s, nil
}

// Close closes the state, but leaves the blocks open.
func (s *State) Close() error {
	if s.db == s.repo.db {
		return nil
	}
	return s.db.Close()
}

// Pins calls f with each pin, or with the error from its damaged record, until f fails. It does not
// use kubo's indexes, which may be wrong after a crash.
func (s *State) Pins(ctx context.Context, f func(p pin.Pinned, damage error) error) error {
	return each(ctx, s.db, query.Query{Prefix: "/pins/pin"}, func(e query.Entry) error {
		return f(decodePin(e.Value))
	})
}

func decodePin(raw []byte) (p pin.Pinned, err error) {
	record, err := ipld.Decode(raw, dagcbor.Decode)
	if err != nil {
		return p, err
	}
	field := func(name string) ipld.Node {
		if value, err := record.LookupByString(name); err == nil {
			return value
		}
		return ipld.Absent
	}
	p.Name, _ = field("name").AsString() // optional
	key, _ := field("cid").AsBytes()     // Cast refuses an empty one
	mode, modeErr := field("mode").AsInt()
	p.Mode = pin.Mode(mode)
	p.Key, err = cid.Cast(key)
	return p, errors.Join(err, modeErr)
}

// Files returns the root of `ipfs files`, or cid.Undef.
func (s *State) Files(ctx context.Context) (cid.Cid, error) {
	raw, err := s.db.Get(ctx, node.FilesRootDatastoreKey)
	if errors.Is(err, datastore.ErrNotFound) {
		return cid.Undef, nil
	}
	if err != nil {
		return cid.Undef, err
	}
	return cid.Cast(raw)
}

// External counts the blocks that `ipfs add --nocopy` has left outside of the repository.
func (s *State) External(ctx context.Context) (n int, err error) {
	err = each(ctx, s.db, query.Query{Prefix: filestore.FilestorePrefix.String(), KeysOnly: true},
		func(query.Entry) error { n++; return nil })
	return n, err
}

// Key is a private key, or the reason why it cannot be read.
type Key struct {
	Name string
	Key  crypto.PrivKey
	Err  error
}

// Keys returns all keys. The first is the node's identity, called self.
func (s *State) Keys() ([]Key, error) {
	self, err := s.repo.Identity.DecodePrivateKey("")
	all := []Key{{"self", self, err}}
	dir := s.repo.path("keystore")
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) { // the library would create it
		return all, nil
	}
	store, err := keystore.NewFSKeystore(dir)
	if err != nil {
		return all, err
	}
	names, err := store.List()
	if err != nil {
		return all, err
	}
	for _, name := range names {
		key, err := store.Get(name)
		all = append(all, Key{name, key, err})
	}
	return all, nil
}

// Record returns the last record that was published with a key, or nil. It may have expired.
func (s *State) Record(ctx context.Context, id peer.ID) (*ipns.Record, error) {
	raw, err := s.db.Get(ctx, namesys.IpnsDsKey(ipns.NameFromPeer(id)))
	if errors.Is(err, datastore.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return ipns.UnmarshalRecord(raw)
}
