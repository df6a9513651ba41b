package rpc

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/keystore"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
)

// Keys are the cluster's private keys for IPNS names.
type Keys interface {
	// Keys returns the keystore with every change acknowledged so far, and the key called self. With
	// renames set, the store applies the steps of a rename as one change.
	Keys(ctx context.Context, renames bool) (store keystore.Keystore, self crypto.PrivKey, err error)
	// MeansSelf reports whether a key's name is an alias of self, such as the ID of a member's node.
	MeansSelf(ctx context.Context, key string) bool
	// UncachedNames returns the node's name system without its cache.
	UncachedNames() (namesys.NameSystem, error)
}

// withKeys runs commands that use keys on a copy of the node with the cluster's keys, and passes
// the others to next. An offline request sees the blocks of all peers.
func withKeys(k kubo, nodes nodes, keys Keys, next http.Handler) http.Handler {
	keyed := k.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		node := nodes.own
		if isOffline(r) {
			node = nodes.cluster
		}
		store, self, err := keys.Keys(r.Context(), commandOf(r) == "key/rename")
		if err != nil {
			return nil, NoteFailure(r.Context(), err)
		}
		own := ipfs.CopyNode(node)
		own.Repo = keyRepo{node.Repo, notingKeystore{store, r.Context()}}
		own.PrivateKey = self
		own.Identity, err = peer.IDFromPrivateKey(self)
		if err != nil {
			return nil, fmt.Errorf("identify the cluster's own key: %w", err)
		}
		return own, nil
	})
	uncached := withoutCache(k, nodes.own, keys)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case usesKeys(r):
			keyed.ServeHTTP(w, withoutAlias(keys, r))
		case commandOf(r) == "name/resolve" && (option(r, "nocache") || option(r, "n")):
			uncached.ServeHTTP(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// withoutCache serves name/resolve with the option nocache. Kubo would make a name system of its
// own, which knows neither the aliases of self nor the labels of published names.
func withoutCache(k kubo, node *core.IpfsNode, keys Keys) http.Handler {
	resolve := k.onNodeOf(func(*http.Request) (own *core.IpfsNode, err error) {
		own = ipfs.CopyNode(node)
		own.Namesys, err = keys.UncachedNames()
		return own, err
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		query.Del("nocache")
		query.Del("n")
		resolve.ServeHTTP(w, withQuery(r, query))
	})
}

// withoutAlias replaces an alias of self in the option key.
func withoutAlias(keys Keys, r *http.Request) *http.Request {
	query := r.URL.Query()
	for _, name := range []string{"key", "k"} {
		if query.Has(name) && keys.MeansSelf(r.Context(), query.Get(name)) {
			query[name][0] = "self"
			return withQuery(r, query)
		}
	}
	return r
}

// keyRepo is a repository with another keystore.
type keyRepo struct {
	repo.Repo
	keys keystore.Keystore
}

// Keystore implements repo.Repo.
func (r keyRepo) Keystore() keystore.Keystore { return r.keys }

// notingKeystore records cluster errors for the response status.
type notingKeystore struct {
	keystore.Keystore
	ctx context.Context // of the request
}

// Put implements keystore.Keystore.
func (k notingKeystore) Put(name string, key crypto.PrivKey) error {
	return NoteFailure(k.ctx, k.Keystore.Put(name, key))
}

// Delete implements keystore.Keystore.
func (k notingKeystore) Delete(name string) error {
	return NoteFailure(k.ctx, k.Keystore.Delete(name))
}
