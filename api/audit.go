package api

import (
	"strings"
	"time"
)

// AuditEntry is a line of the audit log.
type AuditEntry struct {
	ID         string    `json:"id,omitempty"` // sorts in the order of the changes
	At         time.Time `json:"at"`
	Account    string    `json:"account,omitempty"`    // who made the change; empty: operator
	Credential string    `json:"credential,omitempty"` // used by the request
	From       string    `json:"from,omitempty"`       // address of the connection
	Client     string    `json:"client,omitempty"`     // according to the trusted proxy at From
	Via        string    `json:"via,omitempty"`        // ID of the receiving peer
	What       string    `json:"what"`                 // the command or route
	Detail     string    `json:"detail,omitempty"`     // what was changed
}

// Addresses returns From for display, after the client if a trusted proxy has named one.
func (e AuditEntry) Addresses() string {
	if e.Client == "" {
		return e.From
	}
	return e.Client + " via " + e.From
}

// IsByUser reports whether the credential was a user with a password.
func (e AuditEntry) IsByUser() bool { return strings.HasPrefix(e.Credential, "user ") }

// Author returns the display name of the change's author. For users and for the operator it adds
// the credential, unless the account has the same name.
func (e AuditEntry) Author(names AccountNames) string {
	person := strings.TrimPrefix(e.Credential, "user ")
	if !e.IsByUser() && e.Account != "" || e.Credential == e.Account || person == names.Of(e.Account) {
		person = ""
	}
	return names.Author(e.Account, person)
}

// AuditQuery selects entries of the audit log.
type AuditQuery struct {
	// Since selects the first entries after the one with this ID; "0" is the beginning. Without it the
	// latest entries are selected.
	Since  string
	Limit  int  // at most MaxAuditEntries
	NoPins bool // leaves out the changes of pins, objects and files
}

// MaxAuditEntries is the largest number of entries in one response.
const MaxAuditEntries = 10_000
