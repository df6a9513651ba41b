package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
)

// Session is the state of a running command: a client of the peer, and the output.
type Session struct {
	Environment
	API         *client.Client
	Progress    *Progress
	JSON, Quiet bool // the flags --json and --quiet
	// Unpins makes the lookup of a name refuse to choose among pins. A command sets it if it may
	// release content, because an automatic name of release 0.5 looks like a chosen one.
	Unpins bool

	settings
	changes bool // the command changes the cluster
	out     *errWriter
	table   *table            // the table that is being printed, or nil
	links   map[string]string // maps a peer's gateway URL to the one for the user's browser
}

// NewSession returns a session with a client of the peer. It shows no progress.
func NewSession(env Environment, api *client.Client) *Session {
	return &Session{Environment: env, API: api, Progress: &Progress{}, out: &errWriter{w: env.Stdout},
		links: make(map[string]string)}
}

// WithOutput returns a copy of the session that prints its results to w, and shows no progress.
func (s *Session) WithOutput(w io.Writer) *Session {
	other := *s
	other.out = &errWriter{w: w}
	other.Progress = &Progress{}
	return &other
}

// open returns a session for the peer that the flags and settings select. It does not connect yet.
func (g *Globals) open(changes bool) (*Session, error) {
	found, err := g.resolve(changes)
	if err != nil {
		return nil, err
	}
	api, err := client.New(found.client)
	if err != nil {
		return nil, Usagef("%s: %w", found.source, err)
	}
	s := NewSession(g.env, api)
	s.settings = found
	s.changes = changes
	s.JSON = g.json
	s.Quiet = g.quiet
	if s.HumanOutput() && IsTerminal(s.Stderr) && Getenv(s.Lookup, "TERM") != "dumb" {
		s.Progress = NewProgress(s.Stderr)
	}
	if found.note != "" {
		s.Note("%s", found.note)
	}
	return s, nil
}

// finish prints the rest of the output, and returns the command's final error.
func (s *Session) finish(err error) error {
	if errors.Is(err, ErrLimitReached) {
		err = nil
	}
	if err != nil && s.table != nil && s.table.widths == nil && len(s.table.rows) == 1 {
		s.table = nil // after an error, do not print a table that has only its headings
	}
	s.EndTable()
	return s.explain(cmp.Or(err, s.out.err))
}

// The messages of net/http that indicate a wrong address.
const (
	notFoundMessage = "404 page not found" // the response of the gateway, or of another Go server
	needsTLSMessage = "Client sent an HTTP request to an HTTPS server."
)

// hasMessage reports whether an error response has the given message of net/http.
//
// Foreign text of net/http: the error responses of net/http itself have no error code to compare.
func hasMessage(response *client.Error, message string) bool {
	return response != nil && response.Message == message
}

// isNotHTTP reports whether a server has responded in another protocol.
//
// Foreign text of net/http: this error has no type. It quotes the response, which may be binary.
func isNotHTTP(err error) bool {
	return errors.Is(err, client.ErrUnreachable) && strings.Contains(err.Error(), "malformed HTTP")
}

// portHint returns a clause for an error if the API's address has a default port of libp2p. Those
// listeners are encrypted, so their responses do not identify them.
func (s *Session) portHint() string {
	at, _ := url.Parse(s.client.URL) // the client has checked it
	name := map[string]string{"4001": "IPFS swarm", "9096": "cluster"}[at.Port()]
	if name == "" {
		return ""
	}
	return fmt.Sprintf("; by default %s is the %s port, and the API has 9095", at.Port(), name)
}

// noLeaderHelp is the message for a peer that cannot check a credential because the cluster has no
// leader. Its argument is the peer's URL.
const noLeaderHelp = `the cluster has no leader, so the peer at %s cannot check your credential
That peer runs. Most of the peers must run and reach each other: start those that are down.
If all run, "underlay health" shows whether this one has a sick disk.
Until then, these work:
  underlay status --token-file=FILE   shows which peers are down; FILE has the admin token of the
                                      settings, api.admin_token_file or api.admin_token
  underlay health                     needs no credential, and succeeds once there is a leader
  the console                         can still be read with your password`

// untrustedHelp is the advice for a certificate that fails its verification.
const untrustedHelp = `Use a host name that the certificate covers, or trust its issuer with --tls-ca=FILE.
With api.tls_automatic, use the gateway's host; "underlay certs ls" on a peer shows its certificate.`

// explain rewrites common errors, so that they tell the user what to do.
func (s *Session) explain(err error) error {
	response, _ := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return Interruption("interrupted")
	case errors.Is(err, context.DeadlineExceeded) && s.timeout > 0:
		return fmt.Errorf("timed out after %s: %w%s", s.timeout, err, s.portHint())
	case hasMessage(response, notFoundMessage):
		return fmt.Errorf("%s is not the API of a peer, whose port is 9095 by default (address from %s)",
			s.API.URL(), s.source)
	case hasMessage(response, needsTLSMessage):
		return Usagef("%s needs TLS; begin its address with https:// (address from %s)", s.API.URL(),
			s.source)
	case errors.Is(err, client.ErrUnreachable) && s.guessed:
		return fmt.Errorf("%w\n%s\nTo use a peer elsewhere, set its address with --api or %s", err,
			findService(s.Lookup, packagedUnit).advice(), envAPI)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w: %s has no TLS; begin its address with http:// (address from %s)",
			client.ErrUnreachable, s.API.URL(), s.source)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w (address from %s)\n%s", err, s.source, untrustedHelp)
	case isNotHTTP(err):
		return fmt.Errorf("%w: %s does not speak HTTP%s (address from %s)", client.ErrUnreachable,
			s.API.URL(), s.portHint(), s.source)
	case errors.Is(err, client.ErrUnreachable), errors.Is(err, client.ErrNotAPI):
		return fmt.Errorf("%w%s (address from %s)", err, s.portHint(), s.source)
	case client.CodeOf(err) == api.CodeUnknownRoute:
		return fmt.Errorf("%s does not support this command; it may run another version, or not be a "+
			"peer: unknown API route", s.API.URL())
	case client.CodeOf(err) == api.CodeCredentialUnchecked:
		return &client.Error{Status: response.Status, Code: response.Code,
			Message: fmt.Sprintf(noLeaderHelp, s.API.URL())}
	case response != nil && response.Status == http.StatusConflict:
		// The peer's error text may advise API parameters. Replace them with the matching flags.
		flags := strings.NewReplacer("force=true", "--force", "pins-only=true", "--pins-only",
			"take-over=true", "--take-over")
		return errors.New(flags.Replace(err.Error()))
	case response != nil && response.Status == http.StatusUnauthorized && s.client.Token == "" &&
		s.client.User == "":
		return fmt.Errorf("%w\nThe API needs credentials. On the machine of a packaged peer, run "+
			"this command with sudo. Otherwise set %s or %s, or use --token or --auth", err, envToken,
			envAuth)
	}
	return err
}
