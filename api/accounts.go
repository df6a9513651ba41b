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

// AccountUsage is the content that an account stores, with or without a quota. Its sizes are
// approximate, and count one copy. A pin counts once for each account that has a claim on it.
type AccountUsage struct {
	ID   string `json:"id"`
	Name string `json:"name"`
	// Pins includes the pins of the account's pinning requests, names, objects and mirrors.
	Pins  uint64 `json:"pins"`
	Bytes uint64 `json:"bytes"`
	// Unmeasured is the number of those pins whose size is unknown, and therefore missing from Bytes.
	Unmeasured uint64 `json:"unmeasured"`
	// FileBytes is the size of the account's `ipfs files`. The shared tree counts for the operator.
	FileBytes       uint64 `json:"file_bytes"`
	FilesUnmeasured bool   `json:"files_unmeasured,omitempty"` // the size of the files is unknown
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

// The operator's account has this ID, or an empty one. People read it as OperatorName.
const (
	OperatorID   = "cluster"
	OperatorName = "the operator"
)

// AccountNames returns the name of the account with an ID, or the ID if it is unknown.
type AccountNames func(id string) string

// Of returns the name that people read for an account.
func (names AccountNames) Of(account string) string {
	if account == "" || account == OperatorID {
		return OperatorName
	}
	return names(account)
}

// Author names the author of a change, such as "anna (marketing)". person is the user or token that
// acted for the account, and may be empty. As an author, the ID "cluster" marks automatic work.
func (names AccountNames) Author(account, person string) string {
	switch {
	case account == OperatorID:
		return "the cluster"
	case person == "":
		return names.Of(account)
	}
	return person + " (" + names.Of(account) + ")"
}

// AccountName is an entry of GET /access/directory.
type AccountName struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}
