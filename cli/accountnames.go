package cli

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/underlay/underlay/api"
)

// AccountNames returns a function that maps account IDs to names. That function returns the ID
// itself if the caller is not allowed to see the account's name.
func (s *Session) AccountNames(ctx context.Context) api.AccountNames {
	names := make(map[string]string)
	all, err := s.API.Directory(ctx)
	for _, a := range all {
		names[a.ID] = a.Name
	}
	// A token that may not list accounts can still look up its own name.
	if IsStatus(err, http.StatusForbidden) {
		if self, err := s.API.Self(ctx); err == nil && self.Account == self.Kind+" "+self.ID {
			names[self.Account] = self.Name
		}
	}
	return api.AccountNames(func(id string) string { return cmp.Or(names[id], id) }).Of
}

// AccountCell returns an account's name for a table. For the operator it returns the ID, because
// the display name has spaces and scripts split rows at spaces.
func AccountCell(accounts api.AccountNames, id string) string {
	if id == "" || id == api.OperatorID {
		return api.OperatorID
	}
	return accounts(id)
}

// WithPerson appends "(by PERSON)" to the description of a change, if author has the form "PERSON
// (ACCOUNT)".
func WithPerson(change, author, account string) string {
	if person, named := strings.CutSuffix(author, " ("+account+")"); named {
		return change + " (by " + person + ")"
	}
	return change
}
