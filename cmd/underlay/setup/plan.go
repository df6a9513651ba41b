package setup

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
)

// plan collects the changes of one command, and the conflicts that forbid them.
type plan struct {
	*host
	doc config.Document // the settings file with the changes so far
	now config.Config   // what the peer would read from doc
	// decided names who has chosen the value of a setting in this plan, by its path.
	decided   map[string]string
	files     []newFile // the files to create, besides the settings
	conflicts []error
}

// newFile is a file that only the peer's user may read.
type newFile struct {
	path string
	data []byte
}

func newPlan(h *host) *plan {
	return &plan{host: h, doc: h.file, now: h.conf, decided: make(map[string]string)}
}

// newSetUpPlan returns a plan whose settings file is marked as set up.
func newSetUpPlan(h *host) *plan {
	p := newPlan(h)
	if h.isSetUp() {
		return p
	}
	// A comment of the package describes a value that may have changed.
	text := strings.ReplaceAll(string(p.doc.Text),
		"Everybody who reaches the gateway can use it to fetch any content. Without these lines it "+
			"listens only\n# on", "Without these lines the gateway listens only on")
	p.doc.Text = []byte(strings.TrimLeft(strings.TrimSuffix(text, "\n")+"\n\n"+marker+"\n", "\n"))
	return p
}

func (p *plan) conflict(format string, args ...any) {
	p.conflicts = append(p.conflicts, fmt.Errorf(format, args...))
}

// refusal returns all conflicts as one error, or nil.
func (p *plan) refusal() error {
	if len(p.conflicts) == 0 {
		return nil
	}
	return cli.Usagef("nothing was changed:\n%w", errors.Join(p.conflicts...))
}

// The times of a stop in the package's settings.
const (
	drainDelay      = 25 * time.Second
	shutdownTimeout = 30 * time.Second
)

// packageValues returns the settings that a fresh package has.
func packageValues() config.Config {
	c := config.Default(nil)
	c.Gateway.Listen, c.API.RequireToken = "0.0.0.0:8080", true
	return c
}

// isFree reports whether nobody has chosen the value of a setting. The package's choices yield.
func (p *plan) isFree(path string) bool {
	if p.decided[path] != "" || p.inEnvironment(path) {
		return false
	}
	return !p.now.IsSet(path) || (path == "gateway.listen" || path == "api.require_token") &&
		p.now.Agrees(packageValues(), path)
}

func (p *plan) inEnvironment(path string) bool {
	_, ok := p.getenv(settingAt(path).Env)
	return ok
}

// settingAt returns the description of a setting, which must exist.
func settingAt(path string) config.Setting {
	all := config.Settings()
	return all[slices.IndexFunc(all, func(s config.Setting) bool { return s.Path == path })]
}

// require gives a setting the value in want. Another value is a conflict. by names who wants it.
func (p *plan) require(path string, want config.Config, by string) {
	switch agrees := p.now.Agrees(want, path); {
	case !agrees && !p.isFree(path):
		p.differs(path, by)
	case !agrees, !p.now.IsSet(path):
		p.set(path, want)
	}
	p.decided[path] = by
}

// differs records that a setting has another value than somebody wants.
func (p *plan) differs(path, by string) {
	if first := p.decided[path]; first != "" {
		p.conflict("%s: %s and %s have different values", path, first, by)
	} else if !p.conf.IsSet(path) {
		p.conflict("%s: this host has the default, and %s has another value", path, by)
	} else {
		p.conflict("%s: %s has another value than %s; change or remove it there", path,
			p.conf.Source(path), by)
	}
}

// suggest gives settings their values in want, unless somebody has chosen others.
func (p *plan) suggest(want config.Config, paths ...string) {
	for _, path := range paths {
		if p.isFree(path) {
			p.set(path, want)
			p.decided[path] = "this command"
		}
	}
}

// set writes a setting into the document, whatever its value was.
func (p *plan) set(path string, want config.Config) {
	switch {
	case p.now.IsSet(path) && p.now.Agrees(want, path):
	case p.inEnvironment(path):
		p.conflict("%s: this command cannot change the %s; move the setting to %s", path,
			p.conf.Source(path), p.doc.Name)
	default:
		doc, err := p.doc.Set(path, want, commentFor(path))
		if err == nil {
			p.doc = doc
			p.now, err = p.read(doc)
		}
		if err != nil {
			p.conflicts = append(p.conflicts, err)
		}
	}
}

// commentWidth is the width of the comments in the settings file.
const commentWidth = 98

// commentFor returns the comment above a setting.
func commentFor(path string) string {
	s := settingAt(path)
	if s.MustAgree(false) {
		s.Doc += " The same on all peers."
	}
	return cli.Wrap(s.Doc, commentWidth)
}

// takeFlags requires the settings of the command line. Those that name a secret get a copy of it.
func (p *plan) takeFlags(flags config.Config) {
	for _, name := range []*string{&flags.Gateway.LandingPage, &flags.Gateway.RobotsFile,
		&flags.Gateway.DenylistDir, &flags.API.TLSCert, &flags.API.TLSKey, &flags.API.TLSClientCA} {
		if whole, err := filepath.Abs(*name); err == nil && *name != "" {
			*name = whole
		}
	}
	for _, s := range config.Settings() {
		if flags.IsSet(s.Path) && !isCarried(s.Path) {
			p.require(s.Path, flags, flags.Source(s.Path))
		}
	}
	for _, f := range carriedFiles() {
		data, err := f.read(flags)
		if err != nil {
			p.conflicts = append(p.conflicts, err)
		} else if data != nil {
			p.requireFile(f, data, "the one of the command line")
		}
	}
}

// completeFirst adds what every new installation needs.
func (p *plan) completeFirst() {
	want := packageValues()
	want.DataDir = p.now.DataDir
	p.suggest(want, "gateway.listen")
	if p.system {
		// The unit's limit for a stop allows for these two times.
		want.DataDir, want.DrainDelay, want.ShutdownTimeout = systemDataDir, drainDelay, shutdownTimeout
		p.suggest(want, "drain_delay", "shutdown_timeout", "api.require_token")
	}
	p.suggest(want, "data_dir")
}
