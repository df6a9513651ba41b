package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Account is a person, an app or the operator. It owns content, and credentials act for it.
type Account struct {
	ID          string   `json:"id"` // as in claims and the audit log; it never changes
	Name        string   `json:"name"`
	Credentials []string `json:"credentials,omitempty"` // the valid ones, such as "token ID"
	Quota
}

// AccountRequest updates an account. Only the fields that are set change.
type AccountRequest struct {
	Name     string          `json:"name,omitempty"`
	MaxPins  json.RawMessage `json:"max_pins,omitempty"` // see Limit
	MaxBytes json.RawMessage `json:"max_bytes,omitempty"`
}

// GiveRequest transfers everything an account owns to another.
type GiveRequest struct {
	To string `json:"to"` // name or ID
}

// Given is the result of a [GiveRequest].
type Given struct {
	From  string         `json:"from"` // IDs of the accounts
	To    string         `json:"to"`
	Moved map[string]int `json:"moved"` // counts by kind, such as "pins"
}

// Summary formats the counts as text.
func (g Given) Summary() string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(g.Moved)) {
		parts = append(parts, fmt.Sprintf("%s: %d", kind, g.Moved[kind]))
	}
	return strings.Join(parts, ", ")
}

// Tenants says whether the cluster isolates its accounts.
type Tenants struct {
	On    bool     `json:"on"`
	Peers []string `json:"peers,omitempty"` // those configured with access.tenants
}
