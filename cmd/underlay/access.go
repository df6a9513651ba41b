package main

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	"github.com/underlay/underlay/cmd/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/tlsfiles"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/console"
)

// accessFiles has the contents of the files named in the access settings.
type accessFiles struct {
	tokens
	certs *tlsfiles.Watched // nil: none
}

// tokens are the tokens in the settings. Empty ones are not set.
type tokens struct{ admin, metrics string }

func readTokens(conf config.Config) (t tokens, err error) {
	if t.admin, err = conf.API.ReadAdminToken(); err != nil {
		return t, err
	}
	if t.admin == "" && conf.API.RequireToken {
		if t.admin, err = readOwnToken(conf); err != nil {
			return t, err
		}
	}
	t.metrics, err = conf.API.ReadMetricsToken()
	return t, err
}

func readAccessFiles(conf config.Config, logger *slog.Logger) (files accessFiles, err error) {
	if files.tokens, err = readTokens(conf); err != nil {
		return files, cli.UsageError{Err: err}
	}
	if conf.API.TLSCert == "" {
		return files, nil
	}
	if files.certs, err = certificates(conf.API).Open(logger); err != nil {
		return files, cli.UsageError{Err: err}
	}
	return files, nil
}

func certificates(conf config.API) tlsfiles.Files {
	return tlsfiles.Files{Cert: conf.TLSCert, Key: conf.TLSKey, ClientCA: conf.TLSClientCA}
}

// tls returns nil without a certificate.
func (f accessFiles) tls() *tls.Config {
	if f.certs == nil {
		return nil
	}
	return f.certs.Config()
}

// entrance controls access to the private APIs.
type entrance struct {
	registry *access.Registry
	guard    *access.Guard
	buckets  *buckets.Store
	expiry   *expiry
}

// openEntrance returns an error if other hosts can reach the private APIs and there is no
// credential.
func openEntrance(conf config.Config, files accessFiles, p *peer.Peer,
	logger *slog.Logger) (*entrance, error) {
	node, err := p.Node().Repo.Config()
	if err != nil {
		return nil, fmt.Errorf("read the node's settings: %w", err)
	}
	e := &entrance{expiry: &expiry{files: files.certs, unrenewed: p.Unrenewed, logger: logger}}
	if e.registry, err = access.OpenRegistry(p.Replicated(), p,
		logging.Named(logger, logging.Access)); err != nil {
		return nil, err
	}
	e.buckets = newBuckets(p, e.registry)
	terms := accessTerms(conf, files.tokens)
	provider, err := oidcOptions(conf.Access.OIDC)
	if err != nil {
		return nil, cli.UsageError{Err: err}
	}
	e.guard = access.New(access.Options{
		Registry: e.registry, Kubo: node.API.Authorizations, Terms: terms, S3: s3Keys(conf, p),
		OIDC: provider, Belongings: belongings(p, e.buckets),
		Logger: logging.Named(logger, logging.Access),
	})
	if e.guard.Closed(terms) {
		return nil, cli.UsageError{Err: errNobody(conf)}
	}
	return e, nil
}

// oidcOptions reads the client's secret, and the scopes of each group.
func oidcOptions(conf config.OIDC) (o access.OIDC, err error) {
	o = access.OIDC{Issuer: conf.Issuer, ClientID: conf.ClientID, GroupsClaim: conf.GroupsClaim,
		Groups: make(map[string]access.Scopes)}
	if o.ClientSecret, err = conf.ReadClientSecret(); err != nil {
		return o, err
	}
	for group, scopes := range conf.Groups {
		if o.Groups[group], err = access.ParseScopes(strings.Fields(scopes)); err != nil {
			return o, fmt.Errorf("access.oidc.groups: %s: %w", group, err)
		}
	}
	return o, nil
}

func accessTerms(conf config.Config, t tokens) access.Terms {
	return access.Terms{
		AdminToken: t.admin, MetricsToken: t.metrics, Hosts: conf.API.Hosts, Tenants: conf.Access.Tenants,
		Open: len(conf.Exposed()) == 0 || conf.API.TrustNetwork || conf.API.TLSClientCA != "",
	}
}

func errNobody(conf config.Config) error {
	return fmt.Errorf(
		"%s: other hosts can reach this address, but no credentials are configured; set "+
			"api.admin_token_file (see docs/reference/access.md), listen on 127.0.0.1, or set "+
			"api.trust_network to let everybody who reaches the address change the cluster",
		strings.Join(conf.Exposed(), " and "))
}

// part reloads tokens and certificates.
func (e *entrance) part(certs *tlsfiles.Watched) part {
	return part{"access", func(_, now config.Config) (func(), error) {
		tokens, err := readTokens(now)
		if err != nil {
			return nil, err
		}
		terms, show := accessTerms(now, tokens), func() {}
		if e.guard.Closed(terms) {
			return nil, errNobody(now)
		}
		if certs != nil {
			if show, err = certs.Replace(certificates(now.API)); err != nil {
				return nil, err
			}
		}
		return func() {
			show()
			e.guard.Use(terms)
		}, nil
	}}
}

// clients protects the private APIs.
func (e *entrance) clients(h http.Handler) http.Handler {
	return e.guard.Wrap(h, console.Dialect(access.Private))
}

// pinning protects the pinning service on its own listener.
func (e *entrance) pinning(h http.Handler) http.Handler { return e.guard.WrapPinning(h) }
