package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

// LoadOptions are the sources of settings.
type LoadOptions struct {
	// File is the path of the settings file. If it is empty, the environment variable EnvFile gives
	// the path. If that is empty too, there is no file. A named file must exist.
	File string
	// Getenv reads the environment like os.LookupEnv. nil is an empty environment. A variable with an
	// empty value counts as set.
	Getenv func(string) (string, bool)
	// Flags is the parsed flag set given to BindFlags, or nil. Only flags on the command line count.
	Flags *pflag.FlagSet
}

// Load reads the settings from all sources and checks them. The error joins all faults, each a
// *[Fault], or says why the file cannot be read. The Config is valid for display even with an
// error: a setting with an invalid value then keeps its previous value.
func Load(opts LoadOptions) (Config, error) {
	l := loader{config: Default(opts.Getenv), sources: make(map[string]string)}
	var fileErr error
	if path := filePath(opts); path != "" {
		l.sources[settingsFileKey] = path
		fileErr = l.loadFile(path)
	}
	l.loadEnv(opts.Getenv)
	if opts.Flags != nil {
		l.loadFlags(opts.Flags)
	}
	l.finish(opts.Getenv)
	l.config = l.config.WithNetworkOfData()
	l.config.useVolunteerDefaults()
	if fileErr != nil {
		// The file's values are unknown, so a check could report false faults.
		return l.config, errors.Join(fileErr, l.faults.err())
	}
	return l.config, append(l.faults, l.config.check()...).err()
}

// finish completes the settings after the last source.
func (l *loader) finish(getenv func(string) (string, bool)) {
	l.config.expandPaths(getenv)
	l.hidePastedSecrets()
	l.config.sources = l.sources
}

// filePath returns the path of the settings file, or "".
func filePath(opts LoadOptions) string {
	path := opts.File
	if path == "" {
		path, _ = lookup(opts.Getenv, EnvFile)
	}
	home, _ := lookup(opts.Getenv, "HOME")
	return human.ExpandHome(path, home)
}

// maxFileBytes bounds a settings file.
const maxFileBytes = 1 << 20

// settingsFileKey is the key of the settings file in sources. It is not the path of a setting.
const settingsFileKey = ""

// File returns the path of the settings file, or "" if none was named.
func (c Config) File() string { return c.sources[settingsFileKey] }

// loader collects values, their sources and faults.
type loader struct {
	config  Config
	sources map[string]string
	faults  faults
}

func (l *loader) loadFile(path string) error {
	data, err := textfile.Read(path)
	if err != nil {
		return fmt.Errorf("read settings file: %w", err)
	}
	if len(data) > maxFileBytes {
		return fmt.Errorf("read settings file %s: is larger than %d KiB", path, maxFileBytes>>10)
	}
	return l.parse(path, data)
}

func (l *loader) loadEnv(getenv func(string) (string, bool)) {
	for _, s := range l.config.table() {
		text, ok := lookup(getenv, s.Env)
		if !ok {
			continue
		}
		text = strings.TrimSpace(text) // secrets often end with a newline
		source := "environment variable " + s.Env
		if s.Path == pathIPFS {
			l.setIPFSJSON(text, source)
			continue
		}
		l.setText(s, text, source)
	}
}

func (l *loader) loadFlags(fs *pflag.FlagSet) {
	for _, s := range l.config.table() {
		flag := fs.Lookup(s.Flag)
		if flag == nil || !flag.Changed {
			continue
		}
		v, ours := flag.Value.(*flagValue)
		if !ours {
			continue
		}
		source := "flag --" + s.Flag
		if s.Path == pathIPFS {
			l.setIPFSFlags(v.given, source)
			continue
		}
		l.setText(s, v.text(), source)
	}
}

func (l *loader) setText(s Setting, text, source string) {
	if problem := s.setText(text); problem != "" {
		l.faults.addFrom(source, s.Path, "%s", problem)
		return
	}
	l.sources[s.Path] = source
}

// mergeIPFS merges the kubo settings of one source over those of earlier ones.
func (l *loader) mergeIPFS(settings map[string]any, source func(path string) string) {
	if err := valueNesting(settings, 1, len(pathIPFS)); err != nil {
		l.faults.addFrom(source(pathIPFS), pathIPFS, "a setting %v", err)
		return
	}
	nested, bad := expandDotted(settings)
	for _, f := range bad {
		f.Source = source(f.Setting)
	}
	l.faults = append(l.faults, bad...)
	noteSources(l.sources, pathIPFS, nested, source)
	if l.config.IPFS == nil {
		l.config.IPFS = make(KuboSettings)
	}
	overlay(l.config.IPFS, nested, pathIPFS)
}

// noteSources records the source of every value below path.
func noteSources(sources map[string]string, path string, value any, source func(string) string) {
	m, ok := value.(map[string]any)
	if !ok || len(m) == 0 {
		sources[path] = source(path)
		return
	}
	for k, v := range m {
		noteSources(sources, path+"."+k, v, source)
	}
}

// secretPattern matches secrets and tokens, but hardly any file name.
var secretPattern = regexp.MustCompile(`^[A-Za-z0-9+=_-]{32,}$`)

// hidePastedSecrets refuses a secret given instead of a file name, before any message can echo it.
func (l *loader) hidePastedSecrets() {
	for _, s := range l.config.table() {
		name, _ := s.field.(*string)
		if !strings.HasSuffix(s.Path, "secret_file") && !strings.HasSuffix(s.Path, "token_file") ||
			!secretPattern.MatchString(*name) {
			continue
		}
		if _, err := os.Stat(*name); err != nil {
			*name = redacted
			l.faults.addFrom(l.sources[s.Path], s.Path, "names no file, and looks like the secret "+
				"itself; put the secret into a file, and the file's path here")
		}
	}
}

// expandPaths replaces a leading ~ or $HOME in all string settings, as a shell does in paths, and
// makes the data directory absolute.
func (c *Config) expandPaths(getenv func(string) (string, bool)) {
	home, _ := lookup(getenv, "HOME")
	for _, s := range c.table() {
		if p, isText := s.field.(*string); isText {
			*p = human.ExpandHome(*p, home)
		}
	}
	if c.DataDir == "" {
		return
	}
	if absolute, err := filepath.Abs(c.DataDir); err == nil { // fails only without a working directory
		c.DataDir = absolute
	}
}
