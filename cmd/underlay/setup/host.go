package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

// The places of the package.
const (
	systemFile    = "/etc/underlay/underlay.yaml"
	systemDataDir = "/var/lib/underlay"
	systemUser    = "underlay"
	runtimeDir    = "/run/underlay"
)

// marker is the line by which init and join recognize a settings file that they have completed.
const marker = `# Set up by "underlay init" or "underlay join", which look for this line.`

// host is the installation of a peer on this machine, as a command has found it.
type host struct {
	file config.Document // without text if there is no file yet
	conf config.Config   // the peer's settings, from the file and its environment
	// getenv reads the peer's environment.
	getenv func(string) (string, bool)
	// system is set for the package's settings file.
	system bool
	// uid and gid are those of the package's user, or -1 if the peer runs as the command's user.
	uid, gid int
	// service is set if systemd runs the peer.
	service bool
	// sudo is "sudo " if printed commands need it.
	sudo string
}

func addConfigFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("config", "", "settings `file`; with any other than "+systemFile+
		", no service is used ["+config.EnvFile+"]")
}

// settingsPath returns the absolute path of the settings file.
func settingsPath(s *cli.Session, flag string) (string, error) {
	for _, path := range []string{flag, cli.Getenv(s.Lookup, config.EnvFile)} {
		if path != "" {
			return filepath.Abs(human.ExpandHome(path, cli.Getenv(s.Lookup, "HOME")))
		}
	}
	return systemFile, nil
}

// withoutSettings hides the variables of settings in an environment.
func withoutSettings(getenv func(string) (string, bool)) func(string) (string, bool) {
	return func(name string) (string, bool) {
		if strings.HasPrefix(name, "UNDERLAY_") {
			return "", false
		}
		return getenv(name)
	}
}

// withHost reads the installation and calls act. Meanwhile no other command of this package changes
// it. getenv is the peer's environment, unless a service has its own.
func withHost(ctx context.Context, s *cli.Session, configFlag string,
	getenv func(string) (string, bool), act func(*host) error) error {
	path, err := settingsPath(s, configFlag)
	if err != nil {
		return err
	}
	h := &host{file: config.Document{Name: path}, getenv: getenv, system: path == systemFile,
		uid: -1, gid: -1}
	if h.system && os.Geteuid() != 0 {
		return cli.Usagef("only root may change %s; run this command with sudo, or name another "+
			"file with --config", path)
	}
	unlock, err := lockNear(path)
	if err != nil {
		return err
	}
	defer unlock()
	if cli.Getenv(s.Lookup, "SUDO_USER") != "" {
		h.sudo = "sudo "
	}
	if h.system {
		if err := h.findPackage(ctx); err != nil {
			return err
		}
	}
	h.file.Text, err = textfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the settings: %w", err)
	}
	h.conf, err = h.read(h.file)
	if err != nil {
		return cli.Usagef("invalid settings; correct %s first:\n%w", path, err)
	}
	return act(h)
}

// read returns the settings that the peer would have with a document.
func (h *host) read(doc config.Document) (config.Config, error) {
	c, err := doc.Read(h.getenv)
	return c.WithNetworkOfData(), err
}

// findPackage finds the package's user and service, if the package is installed.
func (h *host) findPackage(ctx context.Context) (err error) {
	u, err := user.Lookup(systemUser)
	if errors.As(err, new(user.UnknownUserError)) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find the user %s: %w", systemUser, err)
	}
	h.uid, _ = strconv.Atoi(u.Uid) // both are numbers on Unix
	h.gid, _ = strconv.Atoi(u.Gid)
	h.service, err = hasService(ctx)
	if h.service {
		h.getenv, err = serviceEnvironment(ctx)
	}
	return err
}

// isSetUp reports whether init or join has completed the settings file.
func (h *host) isSetUp() bool { return strings.Contains(string(h.file.Text), marker) }

// beside returns the path of a file in the directory of the settings.
func (h *host) beside(name string) string { return filepath.Join(filepath.Dir(h.file.Name), name) }

// command returns a command of this package that acts on this installation.
func (h *host) command(words string) string {
	if h.system {
		return h.sudo + cli.Name + " " + words
	}
	return h.sudo + cli.Name + " " + words + " --config " + cli.ShellWord(h.file.Name)
}
