package accounts

import (
	"cmp"
	"crypto/sha256"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// gatewayKeys is the key prefix of the records of gateway keys. The key's name follows it.
//
// The ID of an S3 key has no colon, so the two kinds cannot collide.
const gatewayKeys = s3Keys + "gateway:"

// noParent is the parent in each record of a gateway key. It names no credential.
const noParent = "none"

const (
	// gatewayKeyPrefix makes gateway keys recognisable to people and secret scanners.
	gatewayKeyPrefix = "ulg_"
	// gatewayKeyBytes is the length of the random part of a gateway key.
	gatewayKeyBytes = 20
	// maxGatewayKeys limits the valid gateway keys, and separately the records of revoked ones.
	maxGatewayKeys = 1000
)

// gatewayKey is a key of the public gateway. It acts for no account and has no scopes. Its exported
// fields are stored.
type gatewayKey struct {
	revision uint64

	Name string `json:"name"`
	// Hash is the SHA-256 of the key. A revocation removes it and keeps the record, so that a restore
	// does not bring the key back.
	Hash      []byte    `json:"hash,omitempty"`
	Created   time.Time `json:"created,omitzero"`
	CreatedBy string    `json:"created_by,omitempty"`
	Parent    string    `json:"parent"` // always noParent
}

func (k gatewayKey) valid() bool { return len(k.Hash) == sha256.Size }

func (k gatewayKey) toAPI() api.GatewayKey {
	return api.GatewayKey{Name: k.Name, Created: k.Created, CreatedBy: k.CreatedBy}
}

// GatewayKey returns the name of the gateway key with a SHA-256. It reads only memory and never
// blocks. While this peer holds its lease, it knows every acknowledged creation and revocation.
// Otherwise it uses the last known keys.
func (g *Guard) GatewayKey(hash [sha256.Size]byte) (name string, ok bool) {
	name, ok = g.registry.cached().gatewayNames[hash]
	return name, ok
}

// addGatewayKey decodes the record of a gateway key into the snapshot.
func (s *snapshot) addGatewayKey(v pinset.Value) error {
	k, err := records.JSON[gatewayKey](version).Decode(v.Data)
	if err != nil {
		return err
	}
	k.Name, k.revision = strings.TrimPrefix(v.Key, gatewayKeys), v.Revision
	s.gatewayKeys[k.Name] = k
	if k.valid() {
		s.gatewayNames[[sha256.Size]byte(k.Hash)] = k.Name
	}
	return nil
}

// gatewayKeysWhere returns the valid or the revoked gateway keys, the oldest first. A revoked key
// has no time of creation, and is as old as its record.
func (s *snapshot) gatewayKeysWhere(valid bool) []gatewayKey {
	all := slices.SortedFunc(maps.Values(s.gatewayKeys), func(x, y gatewayKey) int {
		return cmp.Or(x.Created.Compare(y.Created), cmp.Compare(x.revision, y.revision),
			strings.Compare(x.Name, y.Name))
	})
	return slices.DeleteFunc(all, func(k gatewayKey) bool { return k.valid() != valid })
}

func (g *Guard) gatewayKeyRoutes() []access.Route {
	const path = "/access/gatewaykeys"
	return []access.Route{
		{Pattern: "GET " + path, Handle: fault.List(fault.JSON(http.StatusOK, g.listGatewayKeys))},
		{Pattern: "POST " + path, Handle: fault.JSON(http.StatusCreated, withBody(g.makeGatewayKey))},
		{Pattern: "DELETE " + path + "/{name}",
			Handle: fault.JSON(http.StatusNoContent, g.revokeGatewayKey)},
	}
}

func (g *Guard) listGatewayKeys(r *http.Request) (any, error) {
	s, err := g.registry.refresh(r.Context())
	if err != nil {
		return nil, err
	}
	list := []api.GatewayKey{}
	for _, k := range s.gatewayKeysWhere(true) {
		list = append(list, k.toAPI())
	}
	return list, nil
}

func (g *Guard) makeGatewayKey(r *http.Request, w api.GatewayKeyRequest) (any, error) {
	if err := checkName(w.Name, "._-"); err != nil {
		return nil, err
	}
	secret := gatewayKeyPrefix + randomHex(gatewayKeyBytes)
	k := gatewayKey{Name: w.Name, Hash: hashSecret(secret), Parent: noParent,
		Created: g.now().UTC().Truncate(time.Millisecond), CreatedBy: IdentityOf(r.Context()).String()}
	authz.Describe(r.Context(), "create gateway key %q", k.Name)
	err := g.registry.change(r.Context(), func(e *edit) error {
		switch {
		case e.gatewayKeys[k.Name].valid() || e.unreadable[gatewayKeys+k.Name]:
			return refuse(http.StatusConflict, "the gateway key %s already exists; choose another "+
				"name, or revoke it first", k.Name)
		case len(e.gatewayNames) >= maxGatewayKeys:
			return refuse(http.StatusInsufficientStorage, "the limit of %d gateway keys is reached; "+
				"revoke one first", maxGatewayKeys)
		}
		e.put(gatewayKeys+k.Name, k)
		return nil
	})
	if err != nil {
		return nil, err
	}
	shown := k.toAPI()
	shown.Key = secret
	return shown, nil
}

func (g *Guard) revokeGatewayKey(r *http.Request) (any, error) {
	name, absent := r.PathValue("name"), false
	if strings.HasPrefix(name, gatewayKeyPrefix) {
		if named, isSecret := g.GatewayKey(sha256.Sum256([]byte(name))); isSecret {
			return nil, invalid("that is the key itself; use its name, %s", named)
		}
	}
	key := gatewayKeys + name
	err := g.registry.change(r.Context(), func(e *edit) error {
		if absent = !e.gatewayKeys[name].valid() && !e.unreadable[key]; absent {
			// An earlier request may have revoked the key and lost its response. Commit an empty change
			// anyway, to wait until all peers have applied that revocation.
			authz.Describe(r.Context(), "revoke nothing: there is no such gateway key")
			return nil
		}
		authz.Describe(r.Context(), "revoke gateway key %q", name)
		e.delete(key) // a full disk accepts a commit with a deletion
		e.put(key, gatewayKey{Name: name, Parent: noParent})
		if revoked := e.gatewayKeysWhere(false); len(revoked) >= maxGatewayKeys {
			e.delete(gatewayKeys + revoked[0].Name)
		}
		return nil
	})
	if err == nil && absent {
		return nil, refuse(http.StatusNotFound, "there is no gateway key %s", name)
	}
	return nil, err
}
