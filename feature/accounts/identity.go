package accounts

import (
	"context"
	"crypto/subtle"
	"slices"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
)

// Identity is the caller of a request.
type Identity struct {
	Kind   string // one of the Kind constants
	ID     string // the ID of a token, or the OpenID Connect subject of a person
	Name   string
	Scopes access.Scopes

	Session bool // the caller has signed in through the console, and can sign out
	Stale   bool // the caller was checked against cached credentials, without a leader

	credential *credential // the caller's stored credential, or nil
	kubo       *kuboUser   // the matching kubo authorization; nil unless Kind is KindKubo
	person     string      // the name of the user or token for change histories, see PersonOf

	adminSession adminSession // set in a session of the admin token
}

// The kinds of Identity.
const (
	KindToken       = "token"
	KindUser        = "user"
	KindOIDC        = "oidc"        // a person whom an OpenID Connect provider has signed in
	KindSettings    = "settings"    // the admin token in the settings of this peer
	KindMetrics     = "metrics"     // the metrics token in the settings of this peer
	KindKubo        = "kubo"        // one of kubo's own authorizations
	KindCertificate = "certificate" // a client certificate, while there are no credentials
	KindAnybody     = "anybody"     // a caller without a credential, in a cluster that has none
)

// IdentityOf returns the caller of a request that a Guard has admitted. It is the zero Identity for
// routes that are open to everybody.
func IdentityOf(ctx context.Context) Identity {
	who, _ := access.CallerOf(ctx).(Identity)
	return who
}

func identityOf(c *credential) Identity {
	who := Identity{Name: c.Name, Scopes: c.Scopes, credential: c}
	who.Kind, who.ID = c.kindAndID()
	if who.Kind == KindUser {
		who.ID = "" // users have only names
	}
	return who
}

// Owner returns the caller's account. A caller without a stored credential acts for the operator.
func (i Identity) Owner() authz.Owner {
	if i.credential == nil {
		return authz.Owner{Confined: i.kubo != nil}
	}
	return i.credential.owner()
}

// String returns the name of the caller for logs and records.
func (i Identity) String() string {
	switch i.Kind {
	case KindToken, KindOIDC:
		return i.Kind + " " + i.ID
	case KindUser, KindKubo:
		return i.Kind + " " + i.Name
	}
	return i.Kind
}

// May reports whether the caller may send a request that has this path and needs these scopes.
func (i Identity) May(path string, need access.Scopes) bool {
	if i.kubo != nil {
		return i.kubo.may(path)
	}
	if i.Kind == KindMetrics {
		return path == access.MetricsPath || path == access.HistoryPath || path == access.KuboMetricsPath
	}
	return i.Scopes.Allows(need)
}

// Anonymous reports whether the caller needed no credential, because the cluster has none.
func (i Identity) Anonymous() bool { return i.Kind == KindAnybody }

// kuboVersion is the command that kubo allows to all its users.
const kuboVersion = access.CommandPath + "version"

// kuboRefusal is kubo's own error message.
const kuboRefusal = "Kubo RPC Access Denied: Please provide a valid authorization token as " +
	"defined in the API.Authorizations configuration."

// kuboUser is one of kubo's API.Authorizations.
type kuboUser struct {
	name   string
	header []byte   // hash of the Authorization header
	paths  []string // prefixes of allowed paths
}

// UseKubo replaces kubo's own authorizations for new requests.
func (g *Guard) UseKubo(authorizations map[string]*kuboconfig.RPCAuthScope) {
	g.kubo.Store(new(newKuboUsers(authorizations)))
}

func (g *Guard) kuboUsers() []kuboUser { return *g.kubo.Load() }

func newKuboUsers(authorizations map[string]*kuboconfig.RPCAuthScope) []kuboUser {
	var users []kuboUser
	for name, scope := range authorizations {
		if header := kuboconfig.ConvertAuthSecret(scope.AuthSecret); header != "" {
			users = append(users, kuboUser{name, hashSecret(header), scope.AllowedPaths})
		}
	}
	return users
}

// kuboUserOf returns the user with this Authorization header, or nil.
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
