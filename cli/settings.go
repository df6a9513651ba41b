package cli

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/runfile"
	"github.com/underlay/underlay/internal/textfile"
)

// The environment variables of the commands.
const (
	envAPI       = "UNDERLAY_API"
	envToken     = "UNDERLAY_TOKEN"
	envAuth      = "UNDERLAY_AUTH"
	envTokenFile = "UNDERLAY_TOKEN_FILE"
	envTimeout   = "UNDERLAY_TIMEOUT"
	envTLSCA     = "UNDERLAY_TLS_CA"
	envTLSCert   = "UNDERLAY_TLS_CERT"
	envTLSKey    = "UNDERLAY_TLS_KEY"
	envFile      = "UNDERLAY_CLIENT"
)

// EnvBucketInHost is the setting s3_bucket_in_host for the buckets that commands name. AWS's tools
// have no such variable.
const EnvBucketInHost = "UNDERLAY_BUCKET_IN_HOST"

// defaultAPI is the API's address with default settings.
const defaultAPI = "http://127.0.0.1:9095"

// settings describe how to reach the peer.
type settings struct {
	client  client.Options
	timeout time.Duration
	source  string // where the API address came from, such as "--api", for error messages
	guessed bool   // the API address is the default, because no running peer was found
	note    string // a message for the user about the choice of the peer; may be empty
	gateway string // the URL of the peer's gateway; empty if unknown
}

// settingsFile is the content of the user's client.yaml.
type settingsFile struct {
	API     string `yaml:"api"`
	Token   string `yaml:"token"`
	Auth    string `yaml:"auth"`
	Timeout string `yaml:"timeout"`
	TLSCA   string `yaml:"tls_ca"`
	TLSCert string `yaml:"tls_cert"`
	TLSKey  string `yaml:"tls_key"`

	path string
}

// resolve returns the peer's address and the credentials. Flags come first, then the environment,
// client.yaml, and the peers on this machine. For a command that changes the cluster, resolve
// refuses to guess among several clusters.
func (g *Globals) resolve(changes bool) (settings, error) {
	file, err := readSettings(g.env.Lookup)
	if err != nil {
		return settings{}, err
	}
	s := settings{timeout: g.timeout}
	if s.timeout == 0 {
		s.timeout, err = timeoutOf(g.env.Lookup, file)
		if err != nil {
			return s, err
		}
	}
	running := runfile.Find(runfile.Dirs(g.env.Lookup))
	if err := g.findAPI(&s, file, running, changes); err != nil {
		return s, err
	}
	home := Getenv(g.env.Lookup, "HOME")
	path := func(flag, name, inFile string) string {
		return human.ExpandHome(cmp.Or(flag, Getenv(g.env.Lookup, name), inFile), home)
	}
	s.client.TLS = client.TLS{
		CA:   path(g.tls.CA, envTLSCA, file.TLSCA),
		Cert: path(g.tls.Cert, envTLSCert, file.TLSCert),
		Key:  path(g.tls.Key, envTLSKey, file.TLSKey),
	}
	p := runningAt(running, s.client.URL)
	s.client.TLS.Own = p.CertFile
	s.gateway = p.Gateway
	token, auth, err := g.credentials(file, path(g.tokenFile, envTokenFile, ""), s.client.URL, p)
	switch user, password, ok := strings.Cut(auth, ":"); {
	case err != nil:
		return s, err
	case token != "" && auth != "":
		return s, Usagef("a token and a user are both set; choose one")
	case auth != "" && (!ok || user == ""):
		return s, Usagef("credentials must have the form user:password")
	default:
		s.client.Token = token
		s.client.User = user
		s.client.Password = password
	}
	return s, nil
}

// credentials returns a token or user:password for the peer at a URL, from the first source that
// has one. The argument running describes that peer if it runs on this machine.
func (g *Globals) credentials(file settingsFile, tokenFile, url string,
	running runfile.Peer) (token, auth string, err error) {
	token = g.token
	auth = g.auth
	if token == "" && auth == "" && g.tokenFile == "" {
		token = Getenv(g.env.Lookup, envToken)
		auth = Getenv(g.env.Lookup, envAuth)
	}
	if token != "" || auth != "" {
		return token, auth, nil
	}
	if tokenFile != "" {
		raw, err := textfile.Read(tokenFile)
		if err != nil {
			return "", "", Usagef("read the access token: %w", err)
		}
		return strings.TrimSpace(string(raw)), "", nil
	}
	// If client.yaml names a peer, its credentials are sent only to that peer.
	if (file.API == "" || file.API == url) && file.Token+file.Auth != "" {
		return file.Token, file.Auth, nil
	}
	return running.Token(), "", nil // the token is empty unless the peer runs on this machine
}

func (g *Globals) findAPI(s *settings, file settingsFile, running []runfile.Peer,
	changes bool) (err error) {
	for _, from := range []struct{ url, source string }{
		{g.api, "--api"}, {Getenv(g.env.Lookup, envAPI), envAPI}, {file.API, file.path},
	} {
		if from.url != "" {
			s.client.URL = withScheme(from.url)
			s.source = from.source
			return nil
		}
	}
	if len(running) == 0 {
		s.client.URL = defaultAPI
		s.source = "the default"
		s.guessed = true
		return nil
	}
	first, note, err := clustersOf(running).pick(readChosen(g.env.Lookup), changes)
	if err != nil {
		return err
	}
	s.client.URL = first.API
	s.source = first.Name + " on this machine"
	s.note = note
	return nil
}

// runningAt returns the peer whose API is at url, or the zero Peer.
func runningAt(running []runfile.Peer, url string) runfile.Peer {
	i := slices.IndexFunc(running, func(p runfile.Peer) bool { return p.API == url })
	if i < 0 {
		return runfile.Peer{}
	}
	return running[i]
}

// withScheme adds http:// to an address without a scheme.
func withScheme(url string) string {
	url = strings.TrimSuffix(strings.TrimSpace(url), "/")
	if strings.Contains(url, "://") {
		return url
	}
	return "http://" + url
}

// EnvNames returns the environment variables that the commands read.
func EnvNames() []string {
	return []string{envAPI, envToken, envTokenFile, envAuth, envTimeout, envTLSCA, envTLSCert,
		envTLSKey, envFile, EnvBucketInHost}
}

// Getenv returns an environment variable without surrounding spaces, or "" if it is not set.
func Getenv(lookup func(string) (string, bool), name string) string {
	text, _ := lookup(name)
	return strings.TrimSpace(text) // values that come from secret files often end with a newline
}

func timeoutOf(lookup func(string) (string, bool), file settingsFile) (time.Duration, error) {
	text := Getenv(lookup, envTimeout)
	source := envTimeout
	if text == "" {
		text = file.Timeout
		source = file.path + ": timeout"
	}
	if text == "" {
		return 0, nil
	}
	limit, err := human.ParseDuration(text)
	if err != nil {
		return 0, Usagef("%s: %w", source, err)
	}
	return limit, nil
}

// readSettings reads the file named by UNDERLAY_CLIENT, or else client.yaml if it exists.
func readSettings(lookup func(string) (string, bool)) (settingsFile, error) {
	named, _ := lookup(envFile)
	path := human.ExpandHome(cmp.Or(named, defaultPath(lookup)), Getenv(lookup, "HOME"))
	info, err := os.Stat(path)
	// Under sudo or in a container, the home directory may belong to another user.
	if named == "" && (errors.Is(err, fs.ErrNotExist) || disk.Unreachable(filepath.Dir(path))) {
		return settingsFile{}, nil
	}
	if err != nil {
		return settingsFile{}, Usagef("read the client settings: %w", err)
	}
	raw, err := textfile.Read(path)
	if err != nil {
		return settingsFile{}, Usagef("read the client settings: %w", err)
	}
	file := settingsFile{path: path}
	decoder := yaml.NewDecoder(bytes.NewReader(raw))
	decoder.KnownFields(true)
	if err = decoder.Decode(&file); errors.Is(err, io.EOF) { // the file is empty, or has only comments
		err = nil
	}
	if mistakes := textfile.YAMLMistakes(raw, err != nil); mistakes != nil {
		err = mistakes // YAMLMistakes is more specific than the YAML decoder's error
	}
	if err != nil {
		return file, Usagef("%s: %w", path, err)
	}
	if (file.Token != "" || file.Auth != "") && info.Mode().Perm()&0o077 != 0 {
		return file, Usagef("%s has credentials, but other users can read it; run chmod 600 %s", path,
			path)
	}
	if file.API != "" {
		file.API = withScheme(file.API)
	}
	return file, nil
}

// defaultPath returns the default path of client.yaml, or "" without a home directory.
func defaultPath(lookup func(string) (string, bool)) string {
	const name = "underlay/client.yaml"
	if dir := Getenv(lookup, "XDG_CONFIG_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, name)
	}
	if home := Getenv(lookup, "HOME"); filepath.IsAbs(home) {
		return filepath.Join(home, ".config", name)
	}
	return ""
}

// DurationVar adds a flag for a duration such as 30s or 5d.
func DurationVar(flags *pflag.FlagSet, to *time.Duration, name, usage string) {
	flags.Func(name, usage, func(text string) (err error) {
		*to, err = human.ParseDuration(text)
		return err
	})
}
