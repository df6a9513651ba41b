package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/tlsfiles"
	"github.com/underlay/underlay/proxy/access"
)

// tokens are the admin token and the metrics token in the settings. An empty token is not
// configured.
type tokens struct{ admin, metrics config.Secret }

func readTokens(conf config.Config) (t tokens, err error) {
	t.admin, err = conf.API.ReadAdminToken()
	if err != nil {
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
	t.admin = config.NewSecret()
	if err := disk.WritePrivate(ownTokenFile(conf), []byte(t.admin+"\n")); err != nil {
		return fmt.Errorf("save admin token: %w", err)
	}
	return nil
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
	d.tokens, err = readTokens(d.conf)
	if err != nil {
		return err
	}
	d.settings.useTokens(d.conf, d.tokens)
	if d.conf.API.TLSAutomatic {
		d.automatic = &automaticTLS{hosts: domains.New(domains.Options{Settings: d.domainSettings()})}
	}
	if d.conf.API.HasTLS() {
		d.certs, err = certificates(d.conf.API, d.automatic).Open(d.logger)
		if err != nil {
			return err
		}
	}
	d.conf.Cluster.Secret, err = d.conf.Cluster.ReadSecret()
	return err
}

// checkFiles validates the files that the settings name. It only warns about unreadable files and
// missing credentials, because they may be available by the time the peer starts.
func (e environment) checkFiles(conf config.Config) (faults error) {
	check := func(err error) {
		if errors.As(err, new(*fs.PathError)) {
			e.warn(fmt.Errorf("%w; the peer does not start unless it can read this file", err))
		} else {
			faults = errors.Join(faults, err)
		}
	}
	required, optional := conf.FileFaults()
	for _, err := range required {
		check(err)
	}
	for _, err := range optional {
		e.warn(err)
	}
	if conf.API.TLSCert != "" && conf.API.TLSKey != "" {
		files, err := certificates(conf.API, nil).Open(slog.New(slog.DiscardHandler))
		check(err)
		if err == nil && time.Now().After(files.Certificates()[0].End) {
			e.warn(conf.API.TLSCert + " has expired; clients will refuse it")
		}
	}
	if conf.API.TLSAutomatic && conf.API.TLSClientCA != "" {
		_, _, err := tlsfiles.ReadAuthorities(conf.API.TLSClientCA)
		check(err)
	}
	if !accessTerms(conf, tokens{}).Open && conf.API.AdminToken == "" && ownTokenFile(conf) == "" {
		e.warn(fmt.Errorf("%w. Otherwise the peer starts only if its cluster already has credentials",
			errNoCredentials(conf)))
	}
	return faults
}

// certificates returns the certificates of the private listeners. automatic may be nil.
func certificates(conf config.API, automatic *automaticTLS) tlsfiles.Files {
	files := tlsfiles.Files{Cert: conf.TLSCert, Key: conf.TLSKey, ClientCA: conf.TLSClientCA}
	if automatic != nil {
		files.Choose = automatic.certificate
	}
	return files
}

// oidcOptions returns the options for the sign-in with OpenID Connect. It reads the client secret,
// and parses the scopes of each group.
func oidcOptions(conf config.OIDC) (o accounts.OIDC, err error) {
	o = accounts.OIDC{Issuer: conf.Issuer, ClientID: conf.ClientID, GroupsClaim: conf.GroupsClaim,
		RequestScopes: conf.RequestScopes, Groups: make(map[string]access.Scopes)}
	secret, err := conf.ReadClientSecret()
	if err != nil {
		return o, err
	}
	o.ClientSecret = string(secret)
	for group, scopes := range conf.Groups {
		o.Groups[group], err = access.ParseScopes(strings.Fields(scopes))
		if err != nil {
			return o, fmt.Errorf("access.oidc.groups: %s: %w", group, err)
		}
	}
	return o, nil
}

func accessTerms(conf config.Config, t tokens) accounts.Settings {
	return accounts.Settings{
		AdminToken: string(t.admin), MetricsToken: string(t.metrics),
		Hosts: conf.API.Hosts, Tenants: conf.Access.Tenants,
		Open: len(conf.ExposedListeners()) == 0 || conf.API.TrustNetwork || conf.API.TLSClientCA != "",
	}
}

func errNoCredentials(conf config.Config) error {
	return fmt.Errorf(
		"%s: other hosts can reach this address, but no credentials are configured; set "+
			"api.admin_token_file (see docs/reference/access.md), listen on 127.0.0.1, or set "+
			"api.trust_network to let everybody who reaches the address change the cluster",
		strings.Join(conf.ExposedListeners(), " and "))
}

// containerSecrets is the directory of secrets in containers. Other users cannot reach it.
const containerSecrets = "/run/secrets/"

// warnOfOpenSecrets warns about secret files that other users of the machine can read.
func warnOfOpenSecrets(conf config.Config, logger *slog.Logger) {
	for _, file := range append(conf.SecretFiles(), ownTokenFile(conf)) {
		if file != "" && !strings.HasPrefix(file, containerSecrets) && isWorldReadable(file) {
			logger.Warn("other users of this machine can read a file with a secret; run: chmod 600 "+file,
				"file", file)
		}
	}
}

// isWorldReadable reports whether a file is world-readable, and reachable through its directories.
func isWorldReadable(file string) bool {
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
