package api

import (
	"encoding/json"
	"slices"
	"strconv"
	"time"
)

// Grant is a token, a user or an S3 key.
type Grant struct {
	ID        string    `json:"id,omitempty"` // of a token
	Name      string    `json:"name"`
	Scopes    []string  `json:"scopes"`
	Created   time.Time `json:"created"`
	CreatedBy string    `json:"created_by"`
	Expires   time.Time `json:"expires,omitzero"`
	Parent    string    `json:"parent,omitempty"`  // the credential that issued the token
	Account   string    `json:"account,omitempty"` // the ID of the account that it acts for
	Bucket    string    `json:"bucket,omitempty"`  // the only bucket that an S3 key may use
	// Kind is the kind of the buckets that an S3 key creates, [Private] or [OnIPFS]; empty: the
	// cluster's default.
	Kind string `json:"kind,omitempty"`
	// ObjectsOnly forbids an S3 key to create, change or delete buckets, and to lift locks.
	ObjectsOnly bool `json:"objects_only,omitempty"`
	// NoDelete also forbids the S3 key to delete objects and versions, and to overwrite them.
	NoDelete bool `json:"no_delete,omitempty"`
	// NoFiles forbids a token to change the shared tree of `ipfs files`, and to publish under the
	// shared key self.
	NoFiles bool `json:"no_files,omitempty"`
	Quota
	Token string `json:"token,omitempty"` // the secret, only in the response that creates it
}

// CreatesBuckets reports whether an S3 key may create buckets.
func (g Grant) CreatesBuckets() bool { return !g.ObjectsOnly && g.addsAndPins() }

// ChangesFiles reports whether a token or user may change the shared tree of `ipfs files`.
func (g Grant) ChangesFiles() bool { return !g.NoFiles && g.addsAndPins() }

func (g Grant) addsAndPins() bool {
	has := func(scope string) bool { return slices.Contains(g.Scopes, scope) }
	return has("admin") || has("add") && has("pin")
}

// GatewayKey is a named key of the public gateway. It is valid nowhere else.
type GatewayKey struct {
	Name      string    `json:"name"`
	Created   time.Time `json:"created"`
	CreatedBy string    `json:"created_by"`
	Key       string    `json:"key,omitempty"` // the secret, only in the response that creates it
}

// GatewayKeyRequest creates a gateway key.
type GatewayKeyRequest struct {
	Name string `json:"name"`
}

// Self is the identity of the caller, the response to GET /access/self.
type Self struct {
	Kind    string    `json:"kind"` // token, user, settings, metrics, kubo, certificate or anybody
	ID      string    `json:"id,omitempty"`
	Name    string    `json:"name,omitempty"`
	Account string    `json:"account,omitempty"` // the ID of the caller's account
	Scopes  []string  `json:"scopes"`
	Expires time.Time `json:"expires,omitzero"`
	Quota
}

// Quota limits the pins of an account. 0 means no limit.
type Quota struct {
	MaxPins  uint64 `json:"max_pins,omitempty"`
	MaxBytes uint64 `json:"max_bytes,omitempty"`
	Used     *Usage `json:"used,omitempty"` // nil without a limit
}

// Usage is the number and total size of an account's pins.
type Usage struct {
	Pins  uint64 `json:"pins"`
	Bytes uint64 `json:"bytes"`
}

// GrantRequest creates or updates a credential. An update changes only the fields that are set.
type GrantRequest struct {
	Name     string          `json:"name,omitempty"`
	For      string          `json:"for,omitempty"`      // account name or ID; a new name creates one
	Password string          `json:"password,omitempty"` // of a user
	Scopes   []string        `json:"scopes,omitempty"`
	Expires  json.RawMessage `json:"expires,omitempty"`   // an RFC 3339 time, or null for never
	ExpireIn *string         `json:"expire_in,omitempty"` // such as 720h or 30d, instead of Expires
	MaxPins  json.RawMessage `json:"max_pins,omitempty"`  // see Limit
	MaxBytes json.RawMessage `json:"max_bytes,omitempty"`

	// Files lifts [Grant.NoFiles], which a new token has unless it acts for the operator.
	Files *bool `json:"files,omitempty"`

	// Only an S3 key has these, see [Grant]. NoDelete turns ObjectsOnly on.
	Kind        string `json:"kind,omitempty"`
	ObjectsOnly *bool  `json:"objects_only,omitempty"`
	NoDelete    *bool  `json:"no_delete,omitempty"`
}

// Limit encodes a quota limit for a [GrantRequest]; 0 removes the limit.
func Limit(most uint64) json.RawMessage {
	if most == 0 {
		return json.RawMessage("null")
	}
	return strconv.AppendUint(nil, most, 10)
}
