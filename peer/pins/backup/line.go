package backup

import (
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// pinLine has the same JSON as Pin. It is twice as fast, because its usual fields have no methods
// for JSON, and because each peer ID is converted only once.
type pinLine struct {
	plainPin
	Claims  []claimLine `json:"claims,omitempty"`
	Charges []Charge    `json:"counted,omitempty"`
	Bytes   uint64      `json:"bytes,omitempty"`
	Family  []byte      `json:"family,omitempty"`
}

// claimLine has the same JSON as Claim.
type claimLine struct {
	Owner   string    `json:"owner,omitempty"`
	Account string    `json:"account,omitempty"`
	Pin     *plainPin `json:"pin,omitempty"`
	Copies  byte      `json:"copies,omitempty"`
}

// plainPin has the same JSON as clusterapi.Pin.
type plainPin struct {
	Min             int                    `json:"replication_factor_min"`
	Max             int                    `json:"replication_factor_max"`
	Name            string                 `json:"name"`
	Mode            string                 `json:"mode"`
	ShardSize       uint64                 `json:"shard_size"`
	UserAllocations []peer.ID              `json:"user_allocations"`
	ExpireAt        time.Time              `json:"expire_at"`
	Metadata        map[string]string      `json:"metadata"`
	PinUpdate       *clusterapi.Cid        `json:"pin_update"`
	Origins         []clusterapi.Multiaddr `json:"origins"`
	Cid             string                 `json:"cid"`
	Type            string                 `json:"type"`
	Allocations     []string               `json:"allocations"`
	MaxDepth        clusterapi.PinDepth    `json:"max_depth"`
	Reference       *clusterapi.Cid        `json:"reference"`
	Timestamp       time.Time              `json:"timestamp"`
}

// maxHolders bounds the peer IDs that a converter remembers.
const maxHolders = 1024

// converter converts between pins and their lines, for one file.
type converter struct {
	texts map[peer.ID]string
	ids   map[string]peer.ID
}

func newConverter() converter {
	return converter{texts: make(map[peer.ID]string), ids: make(map[string]peer.ID)}
}

func (c converter) lineOf(p Pin) *pinLine {
	line := &pinLine{plainPin: c.plain(&p.Pin), Charges: p.Charges, Bytes: p.Bytes, Family: p.Family}
	for _, claim := range p.Claims {
		l := claimLine{Owner: claim.Owner, Account: claim.Account, Copies: claim.Copies}
		if claim.Pin != nil {
			l.Pin = new(c.plain(claim.Pin))
		}
		line.Claims = append(line.Claims, l)
	}
	return line
}

func (c converter) pinOf(line *pinLine) (p Pin, err error) {
	p = Pin{Charges: line.Charges, Bytes: line.Bytes, Family: line.Family}
	if p.Pin, err = c.full(&line.plainPin); err != nil {
		return p, err
	}
	for _, l := range line.Claims {
		claim := Claim{Owner: l.Owner, Account: l.Account, Copies: l.Copies}
		if l.Pin != nil {
			claim.Pin = new(clusterapi.Pin)
			if *claim.Pin, err = c.full(l.Pin); err != nil {
				return p, err
			}
		}
		p.Claims = append(p.Claims, claim)
	}
	return p, nil
}

func (c converter) plain(p *clusterapi.Pin) plainPin {
	plain := plainPin{Min: p.ReplicationFactorMin, Max: p.ReplicationFactorMax, Name: p.Name,
		Mode: p.Mode.String(), ShardSize: p.ShardSize, UserAllocations: p.UserAllocations,
		ExpireAt: p.ExpireAt, Metadata: p.Metadata, Origins: p.Origins, Cid: p.Cid.String(),
		Type: p.Type.String(), MaxDepth: p.MaxDepth, Reference: p.Reference, Timestamp: p.Timestamp}
	if p.PinUpdate.Defined() {
		plain.PinUpdate = new(p.PinUpdate)
	}
	if p.Allocations != nil {
		plain.Allocations = make([]string, len(p.Allocations))
	}
	for i, id := range p.Allocations {
		text, known := c.texts[id]
		if !known {
			text = id.String()
			remember(c.texts, id, text)
		}
		plain.Allocations[i] = text
	}
	return plain
}

func (c converter) full(plain *plainPin) (p clusterapi.Pin, err error) {
	p = clusterapi.Pin{Type: clusterapi.PinTypeFromString(plain.Type), MaxDepth: plain.MaxDepth,
		Reference: plain.Reference, Timestamp: plain.Timestamp, PinOptions: clusterapi.PinOptions{
			ReplicationFactorMin: plain.Min, ReplicationFactorMax: plain.Max, Name: plain.Name,
			Mode: clusterapi.PinModeFromString(plain.Mode), ShardSize: plain.ShardSize,
			UserAllocations: plain.UserAllocations, ExpireAt: plain.ExpireAt, Metadata: plain.Metadata,
			Origins: plain.Origins}}
	if plain.PinUpdate != nil {
		p.PinUpdate = *plain.PinUpdate
	}
	if plain.Cid != "" {
		if p.Cid, err = clusterapi.DecodeCid(plain.Cid); err != nil {
			return p, err
		}
	}
	if plain.Allocations != nil {
		p.Allocations = make([]peer.ID, len(plain.Allocations))
	}
	for i, text := range plain.Allocations {
		id, known := c.ids[text]
		if !known {
			if id, err = peer.Decode(text); err != nil {
				return p, err
			}
			remember(c.ids, text, id)
		}
		p.Allocations[i] = id
	}
	return p, nil
}

func remember[K comparable, V any](known map[K]V, key K, value V) {
	if len(known) < maxHolders {
		known[key] = value
	}
}

// Pin is a pin with its owners.
type Pin struct {
	clusterapi.Pin
	// Claims has the claim of each owner. Files of releases before 0.3 and stock exports have none.
	Claims []Claim `json:"claims,omitempty"`
	// Charges lists the accounts whose quotas include the pin.
	Charges []Charge `json:"counted,omitempty"`
	// Bytes and Family serve for choosing holders, see pinset.Layout.
	Bytes  uint64 `json:"bytes,omitempty"`
	Family []byte `json:"family,omitempty"`
}

// Claim is one owner's claim on a pin. Owner is empty for the cluster's own claim.
type Claim struct {
	Owner   string          `json:"owner,omitempty"`
	Account string          `json:"account,omitempty"`
	Pin     *clusterapi.Pin `json:"pin,omitempty"` // with the options of the claim; nil: the pin's
	// Copies is 1 if the claim follows the default number of copies, and 2 if it has its own.
	Copies byte `json:"copies,omitempty"`
}

// Charge is an account whose quota includes a pin.
type Charge struct {
	Account string `json:"account"`
	Bytes   uint64 `json:"bytes"`
}
