package cli

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	wire "github.com/underlay/underlay/api"
)

// AccountNames returns a lookup from account IDs to names. It returns the ID of an account that the
// caller may not know.
func (s *Session) AccountNames(ctx context.Context) wire.AccountNames {
	names := make(map[string]string)
	all, err := s.API.Directory(ctx)
	for _, a := range all {
		names[a.ID] = a.Name
	}
	if err != nil { // a peer of a release before 0.4 lists accounts only for administrators
		all, _ := s.API.Accounts(ctx)
		for _, a := range all {
			names[a.ID] = a.Name
		}
	}
	if IsStatus(err, http.StatusForbidden) { // a token that may only publish knows its own name
		if self, err := s.API.Self(ctx); err == nil && self.Account == self.Kind+" "+self.ID {
			names[self.Account] = self.Name
		}
	}
	return wire.AccountNames(func(id string) string { return cmp.Or(names[id], id) }).Of
}

// AccountCell names an account in a table. Scripts split rows at spaces, so the operator's account
// has its ID there.
func AccountCell(accounts wire.AccountNames, id string) string {
	if id == "" || id == wire.OperatorID {
		return wire.OperatorID
	}
	return accounts(id)
}

// WithPerson adds the person to the description of a change, if its author is "PERSON (ACCOUNT)".
func WithPerson(change, author, account string) string {
	if person, named := strings.CutSuffix(author, " ("+account+")"); named {
		return change + " (by " + person + ")"
	}
	return change
}
