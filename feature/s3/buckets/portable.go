package buckets

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/underlay/underlay/consensus/records"
)

// Sealer seals the keys of private objects, see secrets.Secrets.
type Sealer interface {
	records.Sealer
	SealPortable(place string, plain []byte) ([]byte, error)
	OpenPortable(place string, sealed []byte) ([]byte, error)
}

// PortableObject is a private object in an export.
type PortableObject struct {
	Bucket string `json:"bucket"`
	Kind   Kind   `json:"kind,omitempty"` // of the bucket
	Key    string `json:"key"`
	Object Object `json:"object"`
	// ContentKey is the object's encryption key, unsealed, because another cluster could not open
	// Object.SealedKey.
	ContentKey []byte `json:"content_key"`
}

// portableSealLabel is the label under which a PortableObject is sealed.
const portableSealLabel = "exported object"

// ErrOtherSecret reports a PortableObject that this cluster cannot open.
var ErrOtherSecret = errors.New("it is a private object, and was exported by a cluster with " +
	"another secret; adopt it in a cluster with that secret, or copy it with an S3 client")

// SealPortable returns a private object as a sealed PortableObject. With that and the object's
// blocks, a cluster with the same secret can adopt the object. Its lock and version ID are left
// out.
func (b *Bucket) SealPortable(o Object) (_ []byte, err error) {
	p := PortableObject{Bucket: b.Name, Kind: b.Kind, Key: o.Key, Object: Object{Content: o.Content,
		Type: o.Type, Headers: o.Headers, Meta: o.Meta, Tags: o.Tags, StaysPrivate: o.StaysPrivate}}
	p.Object.SealedKey = ""
	if p.ContentKey, err = b.s.unsealKey(o.Content); err != nil {
		return nil, err
	}
	plain, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("encode an object of %s: %w", b.Name, err)
	}
	return b.s.o.Sealer.SealPortable(portableSealLabel, plain)
}

// OpenPortable is the inverse of SealPortable. It seals the object's encryption key again, for this
// cluster.
func (s *Store) OpenPortable(sealed []byte) (p PortableObject, err error) {
	plain, err := s.o.Sealer.OpenPortable(portableSealLabel, sealed)
	if err != nil {
		return p, ErrOtherSecret
	}
	if err := json.Unmarshal(plain, &p); err != nil {
		return p, fmt.Errorf("read an exported object: %w", err)
	}
	p.Object.Key = p.Key
	key, err := s.sealKey(p.ContentKey)
	p.Object.SealedKey, p.ContentKey = key.sealed, nil
	return p, err
}
