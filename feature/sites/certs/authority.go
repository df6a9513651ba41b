package certs

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"
)

const (
	orderTimeout       = 3 * time.Minute
	renewalInfoTimeout = 30 * time.Second
)

// authority is the ACME server, through certmagic. Any goroutine may use it.
type authority struct {
	Settings
	name   string           // the directory's host and path, as in certmagic's storage keys
	cache  *certmagic.Cache // stays empty; certmagic needs one
	magic  *certmagic.Config
	issuer *certmagic.ACMEIssuer
}

// newAuthority keeps the account and the open challenges in a storage. The caller calls close.
func newAuthority(s Settings, shared certmagic.Storage) *authority {
	a := &authority{Settings: s}
	quiet := zap.NewNop() // the callers log the results
	a.cache = certmagic.NewCache(certmagic.CacheOptions{Logger: quiet,
		GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return a.magic, nil }})
	a.magic = certmagic.New(a.cache, certmagic.Config{Storage: shared, Logger: quiet})
	// certmagic finds these ports in use, and leaves the challenges to their listeners.
	host, plain := hostAndPort(s.HTTP)
	_, secure := hostAndPort(s.HTTPS)
	a.issuer = certmagic.NewACMEIssuer(a.magic, certmagic.ACMEIssuer{CA: s.Directory, Email: s.Email,
		Agreed: true, TrustedRoots: s.Roots, ListenHost: host, AltHTTPPort: plain,
		AltTLSALPNPort: secure, Logger: quiet})
	a.issuer.TestCA = "" // a default; certmagic sends no "replaces" to a test server
	a.magic.Issuers = []certmagic.Issuer{a.issuer}
	a.name = a.issuer.IssuerKey()
	return a
}

func hostAndPort(address string) (string, int) {
	host, text, _ := net.SplitHostPort(address) // the settings were validated
	port, _ := strconv.Atoi(text)
	return host, port
}

func (a *authority) close() { a.cache.Stop() }

// watchedBy returns an issuer for one exchange. It shares the connections and the account.
func (a *authority) watchedBy(w *logWatcher) *certmagic.ACMEIssuer {
	issuer := *a.issuer
	issuer.Logger = zap.New(w)
	return &issuer
}

// orderResult is the result of an order.
type orderResult struct {
	pem  string
	cert *tls.Certificate
	err  error

	authFailures int           // failed authorizations
	retryAfter   time.Duration // up to maxRetryAfter; 0: the authority has asked for no pause
	limitsAll    bool          // the pause applies to every host
}

// sharedLimit matches Let's Encrypt's messages for the limits of an account or an IP address.
var sharedLimit = regexp.MustCompile(`too many new (orders|registrations)`)

// order has certmagic obtain or renew a certificate, in one attempt. With replaces, the order names
// the old certificate, which exempts it from rate limits.
func (a *authority) order(ctx context.Context, host, oldPEM string, replaces bool) (o orderResult) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	w := &logWatcher{done: ctx.Done(), abort: cancel}
	files := make(memoryStorage)
	config := certmagic.New(a.cache, certmagic.Config{Storage: files, Logger: zap.NewNop(),
		Issuers: []certmagic.Issuer{a.watchedBy(w)},
		OnEvent: func(_ context.Context, event string, data map[string]any) error {
			if event == "cert_failed" { // certmagic's retries would end with this process
				o.err, _ = data["error"].(error)
				cancel()
			}
			return nil
		}})
	keys := certmagic.StorageKeys
	key, chain := keys.SitePrivateKey(a.name, host), keys.SiteCert(a.name, host)
	var err error
	// Despite their names, these calls block. The "Sync" ones would prompt on the terminal.
	if replaces {
		files[chain], files[key] = chainOf(oldPEM), nil // a renewal makes a new key
		files[keys.SiteMeta(a.name, host)] = fmt.Appendf(nil, `{"issuer_data": {"ca": %q}}`, a.Directory)
		err = config.RenewCertAsync(ctx, host, true)
	} else {
		err = config.ObtainCertAsync(ctx, host)
	}
	o.authFailures = w.authFailures
	if err != nil {
		o.err, o.retryAfter = cmp.Or(w.abortErr, o.err, err), w.retryAfter
		// Foreign text of Let's Encrypt: all its rate limits have one problem type.
		o.limitsAll = w.status == http.StatusServiceUnavailable || sharedLimit.MatchString(o.err.Error())
		return o
	}
	o.pem = string(files[key]) + string(files[chain])
	o.cert, o.err = parsePEM(o.pem)
	return o
}

var (
	errNoRenewalInfo = errors.New("the authority has no renewal information")
	errNotIssued     = errors.New("the authority does not know the certificate")
)

// renewalInfo returns the renewal information for a certificate. Its window is valid.
func (a *authority) renewalInfo(ctx context.Context,
	cert *tls.Certificate) (acme.RenewalInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, renewalInfoTimeout)
	defer cancel()
	w := &logWatcher{done: ctx.Done(), abort: cancel, failFast: true}
	info, err := a.watchedBy(w).GetRenewalInfo(ctx, certmagic.Certificate{Certificate: *cert})
	switch {
	case errors.Is(err, acme.ErrUnsupported):
		return info, errNoRenewalInfo
	case w.isAboutCertificate(cert) &&
		(w.status == http.StatusNotFound || w.status == http.StatusBadRequest):
		return info, errNotIssued
	case err != nil:
		return info, cmp.Or(w.abortErr, err)
	case !info.HasWindow() || !info.SuggestedWindow.End.After(info.SuggestedWindow.Start):
		return info, errors.New("the window for the renewal is invalid")
	}
	return info, nil
}

// legacyIssuer names the authority of a certificate that release 0.3 has stored without it.
// Only an authority at which the cluster has an account can have issued it.
func (a *authority) legacyIssuer(ctx context.Context) (name string, assumed bool, err error) {
	folders, err := a.magic.Storage.List(ctx, "acme", false)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", false, fmt.Errorf("list the ACME accounts: %w", err)
	}
	for _, folder := range folders {
		if path.Base(folder) == certmagic.StorageKeys.Safe(a.name) {
			return a.name, len(folders) > 1, nil
		}
	}
	if len(folders) == 0 {
		return a.name, true, nil
	}
	return earlierAuthority, false, nil
}

// caaNames returns the authority's CAA identities, if it publishes them.
func (a *authority) caaNames(ctx context.Context) ([]string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.Directory, nil)
	if err != nil {
		return nil, err
	}
	resp, err := (&http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: a.Roots}}).RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("ask the certificate authority: %w", err)
	}
	defer resp.Body.Close()
	var directory struct {
		Meta struct {
			CAAIdentities []string `json:"CAAIdentities"`
		} `json:"Meta"`
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&directory); err != nil {
		return nil, fmt.Errorf("read the directory of the certificate authority: %w", err)
	}
	return directory.Meta.CAAIdentities, nil
}
