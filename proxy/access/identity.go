package access

import (
	"context"
	"crypto/subtle"
	"net"
	"net/http"
	"slices"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/consensus"
)

// Identity is the caller of a request.
type Identity struct {
	Kind   string // one of the Kind constants
	ID     string // of a token, or the subject of a person
	Name   string
	Scopes Scopes

	Session bool // signed in through the console, and can sign out
	Stale   bool // admitted by the last known credentials, because there is no leader

	credential *credential // the token or user
	kubo       *kuboUser   // only for KindKubo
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
	KindAnybody     = "anybody"     // no credential, while there are none
)

type identityKey struct{}

// IdentityOf returns the caller of a request that a Guard has admitted. It is the zero Identity for
// routes that are open to everybody.
func IdentityOf(ctx context.Context) Identity {
	who, _ := ctx.Value(identityKey{}).(Identity)
	return who
}

func identityOf(c *credential) Identity {
	who := Identity{Name: c.Name, Scopes: c.Scopes, credential: c}
	if who.Kind, who.ID = c.kindAndID(); who.Kind == KindUser {
		who.ID = "" // users have only names
	}
	return who
}

// Owner returns the account of the caller. Without a token or user it is the cluster's.
func (i Identity) Owner() consensus.Owner {
	if i.credential == nil {
		return consensus.Owner{Confined: i.kubo != nil}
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

// May reports whether the caller may send a request to path, which requires the scopes in need.
func (i Identity) May(path string, need Scopes) bool {
	if i.kubo != nil {
		return i.kubo.may(path)
	}
	if i.Kind == KindMetrics {
		return path == metricsPath || path == historyPath || path == kuboMetricsPath
	}
	return i.Scopes.allows(need)
}

// DialsAnywhere reports whether the request of ctx may make the peer connect to any address. Local
// programs without a credential may, because they could connect there themselves.
func DialsAnywhere(ctx context.Context) bool {
	at, ok := ctx.Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && at.IP.IsLoopback() && IdentityOf(ctx).Kind == KindAnybody
}

// kuboVersion is the command that kubo allows to all its users.
const kuboVersion = apiPath + "version"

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
