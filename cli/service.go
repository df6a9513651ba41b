package cli

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	// packagedUnit is the package's systemd unit.
	packagedUnit = "/usr/lib/systemd/system/underlay.service"
	// serviceTimeout limits the wait for systemd's answer.
	serviceTimeout = 3 * time.Second
)

// service is the state of this machine's systemd unit, as far as it is known.
type service struct {
	installed bool
	// properties are those of "systemctl show". The map is empty if systemd does not answer.
	properties map[string]string
	asRoot     bool // this process may read the service's run file
}

// findService asks systemd about the service, which needs no privileges. Without systemd, the unit
// file tells whether the package is installed.
func findService(lookup func(string) (string, bool), unitFile string) service {
	s := service{properties: make(map[string]string), asRoot: os.Getuid() == 0}
	for line := range strings.Lines(showService(Getenv(lookup, "PATH"))) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		s.properties[name] = value
	}
	if state, answered := s.properties["LoadState"]; answered {
		s.installed = state != "not-found" && state != "masked"
	} else {
		_, err := os.Stat(unitFile)
		s.installed = err == nil
	}
	return s
}

// showService returns the output of the first systemctl in a search path that succeeds, or "".
func showService(path string) string {
	ctx, cancel := context.WithTimeout(context.Background(), serviceTimeout)
	defer cancel()
	for _, dir := range filepath.SplitList(path) {
		if !filepath.IsAbs(dir) {
			continue
		}
		out, err := exec.CommandContext(ctx, filepath.Join(dir, "systemctl"), "show", Name+".service",
			"--property=LoadState,ActiveState,SubState,UnitFileState,NRestarts").Output()
		if err == nil {
			return string(out)
		}
	}
	return ""
}

// advice says what to do if no peer answers on this machine.
func (s service) advice() string {
	const (
		subject = "The service underlay on this machine "
		log     = `"sudo journalctl -e -u underlay" shows `
		setUp   = `Set it up with "sudo underlay init", or join a cluster with "sudo underlay join".`
	)
	state, restarts := s.properties["ActiveState"], s.properties["NRestarts"]
	switch {
	case !s.installed:
		return `You have no running peer on this machine. Start one with "underlay dev".`
	case state == "":
		return "The package is installed, but no peer runs on this machine. " + setUp
	case state == "failed":
		return subject + "has failed. " + log + "why.\nAfter the repair, run " +
			`"sudo systemctl reset-failed underlay" and "sudo systemctl start underlay".`
	case strings.HasPrefix(s.properties["SubState"], "auto-restart"),
		state == "activating" && restarts != "" && restarts != "0":
		return subject + "has failed, and systemd is restarting it. " + log + "why."
	case state == "activating":
		return subject + "is still starting. " + log + "its progress."
	case state == "deactivating":
		return subject + "is stopping. " + log + "its progress."
	case state != "inactive" && !s.asRoot:
		return subject + "runs, but only root can find its API. Repeat the command with sudo."
	case state != "inactive":
		return subject + "runs, but its API does not answer. " + log + "its log."
	case strings.HasPrefix(s.properties["UnitFileState"], "enabled"):
		return subject + `is stopped. Start it with "sudo systemctl start underlay".` + "\n" + log +
			"its log."
	}
	return subject + "is installed, but not enabled.\n" + setUp + "\nIf it is set up already, run " +
		`"sudo systemctl enable --now underlay".`
}
