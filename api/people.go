package api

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
