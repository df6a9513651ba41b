package config

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/underlay/underlay/internal/tlsfiles"
	"github.com/underlay/underlay/internal/weburl"
)

// redacted is printed instead of a secret. It is not a valid secret, so a printed configuration
// that is loaded again is refused.
const redacted = weburl.Redacted

// secretBytes is the length of the cluster secret in bytes. Its hex form is twice as long.
const secretBytes = 32

// Secret is a setting that fmt, slog, JSON and YAML print as a placeholder. It is still visible
// after a conversion to string, and in an unexported struct field, where fmt cannot call its
// methods.
type Secret string

// NewSecret returns a random secret, which also suits as a token.
func NewSecret() Secret {
	fresh := make([]byte, secretBytes)
	_, _ = rand.Read(fresh) // never fails
	return Secret(hex.EncodeToString(fresh))
}

// Bytes returns the 32 bytes of the secret. It fails unless the secret has 64 hexadecimal digits.
// The error does not contain it.
func (s Secret) Bytes() ([]byte, error) {
	if problem := s.problem(); problem != "" {
		return nil, fmt.Errorf("decode secret: %s", problem)
	}
	return hex.DecodeString(string(s))
}

// problem returns the reason why the secret is invalid, without showing it, or "".
func (s Secret) problem() string {
	if len(s) != 2*secretBytes {
		return fmt.Sprintf("must be %d hexadecimal digits, has %d", 2*secretBytes, len(s))
	}
	if _, err := hex.DecodeString(string(s)); err != nil {
		return fmt.Sprintf("must be %d hexadecimal digits, has other characters among them",
			2*secretBytes)
	}
	return ""
}

// isPlaceholder reports whether a value contains the placeholder printed for redacted secrets.
func isPlaceholder(value any) bool {
	text, _ := value.(string)
	return strings.Contains(text, redacted)
}

// String returns a placeholder, or "" for an empty secret.
func (s Secret) String() string {
	if s == "" {
		return ""
	}
	return redacted
}

// Format prints a placeholder for every verb, because fmt shows the plain value for verbs that do
// not fit a string.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, s.String()) }

// MarshalText returns a placeholder. JSON, YAML and slog use it.
func (s Secret) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// minToken is the minimum length of a token. It must be long, because failed attempts are not
// counted.
const minToken = 32

// tokenProblem returns the reason why a token is invalid, without showing the token.
func tokenProblem(token Secret) string {
	switch {
	case len(token) < minToken:
		return fmt.Sprintf("must have at least %d characters, has %d", minToken, len(token))
	case token == redacted || strings.ContainsFunc(string(token), func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsGraphic(r) || r == ' '
	}):
		return "must consist of visible ASCII characters, without blanks"
	}
	return ""
}

// ReadSecret returns the cluster's secret, from its file if that is set, or "" if there is none.
func (c Cluster) ReadSecret() (Secret, error) {
	return readSecret(c.Secret, "cluster.secret_file", c.SecretFile, "", Secret.problem)
}

// ReadAdminToken returns the admin token, from its file if that is set, or "" if there is none.
func (a API) ReadAdminToken() (Secret, error) {
	return readSecret(a.AdminToken, "api.admin_token_file", a.AdminTokenFile, "the token ",
		tokenProblem)
}

// ReadMetricsToken returns the metrics token from its file, or "" if there is none.
func (a API) ReadMetricsToken() (Secret, error) {
	return readSecret("", "api.metrics_token_file", a.MetricsTokenFile, "the token ", tokenProblem)
}

// ReadClientSecret returns the OIDC client secret from its file, or "" if there is none.
func (o OIDC) ReadClientSecret() (Secret, error) {
	return readSecret("", "access.oidc.client_secret_file", o.ClientSecretFile, "the file ",
		func(s Secret) string { return unless(s != "", "is empty") })
}

// readSecret returns the secret in the file of a setting, or inline if there is no file. The error
// does not contain the secret. subject is prepended to the problem in the error message.
func readSecret(inline Secret, setting, file, subject string,
	problemOf func(Secret) string) (Secret, error) {
	if file == "" {
		return inline, nil
	}
	raw, err := readNamedFile(setting, file)
	if err != nil {
		return "", err
	}
	secret := Secret(strings.TrimSpace(string(raw)))
	if problem := problemOf(secret); problem != "" {
		return "", fmt.Errorf("%s: %s: %s%s", setting, file, subject, problem)
	}
	return secret, nil
}

// SecretFiles lists the files from which the settings take secrets. It includes the settings file
// if it contains secrets.
func (c Config) SecretFiles() []string {
	files := []string{c.API.AdminTokenFile, c.API.MetricsTokenFile, c.API.TLSKey, c.Cluster.SecretFile,
		c.Gateway.PurgeTokenFile, c.Gateway.CloudflareTokenFile, c.Access.OIDC.ClientSecretFile}
	settings := c.sources[settingsFileKey]
	for path, source := range c.sources {
		if strings.HasPrefix(source, filepath.Base(settings)+" line ") && c.isSecret(path) {
			files = append(files, settings)
		}
	}
	slices.Sort(files)
	return slices.DeleteFunc(slices.Compact(files), func(file string) bool { return file == "" })
}

// Credentials returns the credentials in the URLs of the settings.
func (c Config) Credentials() (all []string) {
	for _, s := range c.table() {
		all = append(all, s.credentials()...)
	}
	return append(all, weburl.CredentialsIn(map[string]any(c.IPFS))...)
}

func (s Setting) credentials() (all []string) {
	switch v := s.value().Interface().(type) {
	case weburl.URL:
		return v.Credentials()
	case []weburl.URL:
		for _, u := range v {
			all = append(all, u.Credentials()...)
		}
	}
	return all
}

func (c Config) isSecret(path string) bool {
	if strings.HasPrefix(path, pathIPFS+".") {
		return holdsSecret(path)
	}
	return slices.ContainsFunc(c.table(), func(s Setting) bool {
		_, secret := s.field.(*Secret)
		return s.Path == path && (secret || len(s.credentials()) > 0)
	})
}

// ReadACMERoots returns the certificates of gateway.acme_roots_file, or nil if that is not set.
func (g Gateway) ReadACMERoots() (*x509.CertPool, error) {
	if g.ACMERootsFile == "" {
		return nil, nil
	}
	roots, _, err := tlsfiles.ReadAuthorities(g.ACMERootsFile)
	if err != nil {
		return nil, fmt.Errorf("gateway.acme_roots_file: %w", err)
	}
	return roots, nil
}
