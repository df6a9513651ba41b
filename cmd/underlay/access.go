package main

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/underlay/underlay/cmd/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/privatefile"
	"github.com/underlay/underlay/internal/tlsfiles"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/psa"
	"github.com/underlay/underlay/proxy/s3"
)

// tokens are the tokens in the settings. Empty ones are not set.
type tokens struct{ admin, metrics config.Secret }

func readTokens(conf config.Config) (t tokens, err error) {
	if t.admin, err = conf.API.ReadAdminToken(); err != nil {
		return t, err
	}
	if t.admin == "" && conf.API.RequireToken { // createAdmin may have created one
		raw, err := os.ReadFile(ownTokenFile(conf))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return t, fmt.Errorf("api.require_token: %w", err)
		}
		t.admin = config.Secret(strings.TrimSpace(string(raw)))
	}
	t.metrics, err = conf.API.ReadMetricsToken()
	return t, err
}

// createAdmin creates an admin token if the peer requires one and has none.
func (t *tokens) createAdmin(conf config.Config) error {
	if t.admin != "" || !conf.API.RequireToken {
		return nil
	}
	t.admin = config.Secret(newSecret())
	if err := privatefile.Write(ownTokenFile(conf), []byte(t.admin+"\n")); err != nil {
		return fmt.Errorf("save admin token: %w", err)
	}
	return nil
}

// newSecret returns 32 random bytes as hexadecimal digits.
func newSecret() string {
	fresh := make([]byte, 32)
	_, _ = rand.Read(fresh) // never fails
	return hex.EncodeToString(fresh)
}

// ownTokenFile returns the admin token file that the peer's user can use from the command line, or
// "" if there is none.
func ownTokenFile(conf config.Config) string {
	switch {
	case conf.API.AdminTokenFile != "":
		return conf.API.AdminTokenFile
	case conf.API.RequireToken && conf.API.AdminToken == "":
		return filepath.Join(conf.DataDir, "admin-token")
	}
	return ""
}

// readSecrets reads the tokens, the certificate and the cluster's secret.
func (d *daemon) readSecrets() (err error) {
	if d.tokens, err = readTokens(d.conf); err != nil {
		return err
	}
	if d.conf.API.TLSCert != "" {
		if d.certs, err = certificates(d.conf.API).Open(d.logger); err != nil {
			return err
		}
	}
	d.conf.Cluster.Secret, err = d.conf.Cluster.ReadSecret()
	return err
}

// checkAccess validates the secret and certificate files. It only warns about unreadable files and
// missing credentials, because they may be available by the time the peer starts.
func (e environment) checkAccess(conf config.Config) (faults error) {
	check := func(_ any, err error) {
		if errors.As(err, new(*fs.PathError)) {
			e.warn(fmt.Errorf("%w; the peer does not start unless it can read this file", err))
		} else {
			faults = errors.Join(faults, err)
		}
	}
	check(conf.Cluster.ReadSecret())
	check(conf.API.ReadAdminToken())
	check(conf.API.ReadMetricsToken())
	check(conf.Access.OIDC.ReadClientSecret())
	check(conf.Gateway.ReadACMERoots())
	if conf.API.TLSCert != "" && conf.API.TLSKey != "" {
		files, err := certificates(conf.API).Open(slog.New(slog.DiscardHandler))
		if check(files, err); err == nil && time.Now().After(files.Certificates()[0].End) {
			e.warn(conf.API.TLSCert + " has expired; clients will refuse it")
		}
	}
	if !accessTerms(conf, tokens{}).Open && conf.API.AdminToken == "" && ownTokenFile(conf) == "" {
		e.warn(fmt.Errorf("%w. Otherwise the peer starts only if its cluster already has credentials",
			errNoCredentials(conf)))
	}
	return faults
}

func certificates(conf config.API) tlsfiles.Files {
	return tlsfiles.Files{Cert: conf.TLSCert, Key: conf.TLSKey, ClientCA: conf.TLSClientCA}
}

// openAccess creates the guard of the private APIs, and the stores whose content accounts own. It
// returns an error if other hosts can reach the APIs and there is no credential.
func (d *daemon) openAccess() (err error) {
	p, conf := d.peer, d.conf
	d.expiry = &expiry{files: d.certs, unrenewed: p.FailedRenewals, logger: d.logger}
	if d.registry, err = access.OpenRegistry(p.Replicated(), p, d.log(logging.Access)); err != nil {
		return err
	}
	d.buckets = buckets.New(buckets.Options{State: p.Replicated(), Pins: p.API(), Names: p.Published(),
		DAG: p.Node().DAG, Owner: d.registry.Owner, ForReads: blocks.ForVisitor,
		Documents: s3.NewDocuments()})
	d.pinning = psa.New(psa.Options{State: p.Replicated(), Cluster: p.API(),
		HTTPHeaders: d.node.API.HTTPHeaders, Logger: d.log(logging.API)})
	terms := accessTerms(conf, d.tokens)
	provider, err := oidcOptions(conf.Access.OIDC)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	d.guard = access.New(access.Options{
		Registry: d.registry, Kubo: d.node.API.Authorizations, Terms: terms, OIDC: provider,
		S3: access.S3{Sealer: p.API().Secrets, Region: conf.S3.Region,
			Endpoint: cmp.Or(conf.S3.PublicURL.Bare(), listenerURL(apiScheme(conf), conf.S3.Listen))},
		Resources: d.resources(), State: d.state, Logger: d.log(logging.Access),
	})
	p.Replicated().NameAccounts(d.guard.AccountName)
	if d.guard.LocksOut(terms) {
		return cli.UsageError{Err: errNoCredentials(conf)}
	}
	return nil
}

// oidcOptions reads the client's secret, and the scopes of each group.
func oidcOptions(conf config.OIDC) (o access.OIDC, err error) {
	o = access.OIDC{Issuer: conf.Issuer, ClientID: conf.ClientID, GroupsClaim: conf.GroupsClaim,
		Groups: make(map[string]access.Scopes)}
	secret, err := conf.ReadClientSecret()
	if err != nil {
		return o, err
	}
	o.ClientSecret = string(secret)
	for group, scopes := range conf.Groups {
		if o.Groups[group], err = access.ParseScopes(strings.Fields(scopes)); err != nil {
			return o, fmt.Errorf("access.oidc.groups: %s: %w", group, err)
		}
	}
	return o, nil
}

func accessTerms(conf config.Config, t tokens) access.Terms {
	return access.Terms{
		AdminToken: string(t.admin), MetricsToken: string(t.metrics),
		Hosts: conf.API.Hosts, Tenants: conf.Access.Tenants,
		Open: len(conf.Exposed()) == 0 || conf.API.TrustNetwork || conf.API.TLSClientCA != "",
	}
}

func errNoCredentials(conf config.Config) error {
	return fmt.Errorf(
		"%s: other hosts can reach this address, but no credentials are configured; set "+
			"api.admin_token_file (see docs/reference/access.md), listen on 127.0.0.1, or set "+
			"api.trust_network to let everybody who reaches the address change the cluster",
		strings.Join(conf.Exposed(), " and "))
}

// containerSecrets is the directory of secrets in containers. Other users cannot reach it.
const containerSecrets = "/run/secrets/"

// warnOfOpenSecrets warns about secret files that other users of the machine can read.
func warnOfOpenSecrets(conf config.Config, logger *slog.Logger) {
	for _, file := range append(conf.SecretFiles(), ownTokenFile(conf)) {
		if file != "" && !strings.HasPrefix(file, containerSecrets) && othersRead(file) {
			logger.Warn("other users of this machine can read a file with a secret; run: chmod 600 "+file,
				"file", file)
		}
	}
}

// othersRead reports whether a file is world-readable, and reachable through its directories.
func othersRead(file string) bool {
	path := absolute(file)
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm()&0o004 == 0 {
		return false
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(dir); err != nil || info.Mode().Perm()&0o001 == 0 {
			return false
		}
		if dir == filepath.Dir(dir) {
			return true
		}
	}
}
