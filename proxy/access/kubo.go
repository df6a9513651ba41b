package access

import (
	"crypto/subtle"
	"slices"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"
)

// kuboVersion is the command that kubo allows to all its users.
const kuboVersion = apiPath + "version"

// kuboRefusal is kubo's own error message.
const kuboRefusal = "Kubo RPC Access Denied: Please provide a valid authorization token as " +
	"defined in the API.Authorizations configuration."

// kuboUser is one of kubo's API.Authorizations.
type kuboUser struct {
	name   string
	header []byte   // its hash
	paths  []string // prefixes of allowed paths
}

func newKuboUsers(authorizations map[string]*kuboconfig.RPCAuthScope) []kuboUser {
	var users []kuboUser
	for name, scope := range authorizations {
		if header := kuboconfig.ConvertAuthSecret(scope.AuthSecret); header != "" {
			users = append(users, kuboUser{name, hashSecret(header), scope.AllowedPaths})
		}
	}
	return users
}

// kuboUserOf returns the user with a header, or nil.
func kuboUserOf(users []kuboUser, header string) *kuboUser {
	hash := hashSecret(header)
	for i := range users {
		if subtle.ConstantTimeCompare(users[i].header, hash) == 1 {
			return &users[i]
		}
	}
	return nil
}

func (u *kuboUser) may(path string) bool {
	allows := func(prefix string) bool { return strings.HasPrefix(path, prefix) }
	return path == kuboVersion || slices.ContainsFunc(u.paths, allows)
}
