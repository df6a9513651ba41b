package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/textfile"
)

// This file talks to systemd.

const (
	unit = "underlay.service"
	// envFile is the unit's EnvironmentFile.
	envFile = "/etc/underlay/underlay.env"

	lowPortsFile = "/etc/systemd/system/underlay.service.d/low-ports.conf"
	lowPorts     = `# Lets the peer listen on ports below 1024, such as 80 and 443.
[Service]
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
AmbientCapabilities=CAP_NET_BIND_SERVICE
PrivateUsers=no
`
)

// systemctl runs a command of systemctl, and returns its output.
func systemctl(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	text := strings.TrimSpace(string(out))
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, text)
	}
	return text, nil
}

func property(ctx context.Context, name string) (string, error) {
	return systemctl(ctx, "show", "--value", "--property", name, unit)
}

// hasService reports whether systemd runs this machine, and knows the package's unit.
func hasService(ctx context.Context) (bool, error) {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return false, nil // only systemd creates this directory
	}
	state, err := property(ctx, "LoadState")
	if state == "masked" {
		return false, cli.Usagef("%s is masked; run \"systemctl unmask %s\" first", unit, unit)
	}
	return err == nil && state != "not-found", err
}

// serviceEnvironment returns this program's variables, as the service will get them.
func serviceEnvironment(ctx context.Context) (func(string) (string, bool), error) {
	shown, err := showEnvironment(ctx)
	if err != nil {
		return nil, err
	}
	variables, files, err := parseUnit(shown)
	if err != nil {
		return nil, err
	}
	for _, file := range files { // each overrides the unit and the earlier files
		text, err := textfile.Read(file)
		if err != nil {
			return nil, fmt.Errorf("read the service's environment: %w", err)
		}
		more, err := parseEnvironment(string(text))
		if err != nil {
			return nil, cli.Usagef("%s: %w", file, err)
		}
		maps.Copy(variables, more)
	}
	variables["HOME"] = systemDataDir
	return func(name string) (string, bool) {
		value, ok := variables[name]
		return value, ok
	}, nil
}

// showEnvironment returns the unit's properties about its environment. They include the drop-ins that
// systemd has not loaded yet, because startService loads those.
func showEnvironment(ctx context.Context) (string, error) {
	show := []string{"show", "--property", "Environment,EnvironmentFiles,NeedDaemonReload", unit}
	shown, err := systemctl(ctx, show...)
	if !slices.Contains(strings.Split(shown, "\n"), "NeedDaemonReload=yes") {
		return shown, err
	}
	if _, err := systemctl(ctx, "daemon-reload"); err != nil {
		return "", err
	}
	return systemctl(ctx, show...)
}

// parseUnit returns this program's variables in the output of "systemctl show", and the environment
// files that exist. It refuses escapes, instead of reading them differently.
func parseUnit(shown string) (variables map[string]string, files []string, err error) {
	variables = make(map[string]string)
	word := regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\S+`)
	for line := range strings.SplitSeq(shown, "\n") {
		switch property, list, _ := strings.Cut(line, "="); property {
		case "EnvironmentFiles":
			pattern, _, _ := strings.Cut(list, " (ignore_errors=")
			found, _ := filepath.Glob(pattern) // a malformed pattern matches nothing for systemd too
			files = append(files, found...)
		case "Environment":
			for _, assignment := range word.FindAllString(list, -1) {
				name, value, _ := strings.Cut(strings.Trim(assignment, `"`), "=")
				if !strings.HasPrefix(name, "UNDERLAY_") {
					continue
				}
				if strings.Contains(value, `\`) {
					return nil, nil, cli.Usagef("a drop-in of %s sets %s with characters that this command "+
						"cannot read there; move it to %s", unit, name, envFile)
				}
				variables[name] = value
			}
		}
	}
	return variables, files, nil
}

// parseEnvironment returns this program's variables in an environment file of systemd. It refuses
// escapes and values of several lines, instead of reading them differently.
func parseEnvironment(text string) (map[string]string, error) {
	variables := make(map[string]string)
	for i, line := range strings.Split(text, "\n") {
		name, value, ok := strings.Cut(line, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || !strings.HasPrefix(name, "UNDERLAY_") {
			continue
		}
		quote := ""
		if strings.IndexAny(value, `'"`) == 0 {
			quote = value[:1]
			value, ok = strings.CutSuffix(value[1:], quote)
			ok = ok && !strings.Contains(value, quote)
		}
		if !ok || quote != "'" && strings.Contains(value, `\`) {
			return nil, fmt.Errorf("line %d: write the value on one line, in single quotes", i+1)
		}
		variables[name] = value
	}
	return variables, nil
}

func serviceRuns(ctx context.Context) bool {
	state, _ := property(ctx, "ActiveState") // an unknown state is no success
	return state == "active"
}

// stopService stops the peer, and reports whether it ran.
func stopService(ctx context.Context, s *cli.Session) (ran bool, err error) {
	state, err := property(ctx, "ActiveState")
	if err != nil || state == "inactive" || state == "failed" {
		return false, err
	}
	s.Note("stopping the peer for its new settings; this takes up to a minute")
	if _, err = systemctl(ctx, "stop", unit); err != nil { // systemd goes on without its client
		s.Warn("no file was changed, but the peer may stay stopped; repeat this command")
		return true, cmp.Or(ctx.Err(), err)
	}
	return true, nil
}

// startService starts the peer unless it runs, now and at every boot.
func startService(ctx context.Context) error {
	_, _ = systemctl(ctx, "reset-failed", unit) // it fails for a unit that has never run
	for _, args := range [][]string{{"daemon-reload"}, {"enable", unit}} {
		if _, err := systemctl(ctx, args...); err != nil {
			return err
		}
	}
	if _, err := systemctl(ctx, "start", unit); err != nil {
		return errors.Join(ctx.Err(), serviceFailure(ctx))
	}
	return nil
}

// serviceFailure returns an error with the end of the service's log.
func serviceFailure(ctx context.Context) error {
	lines, _ := exec.CommandContext(ctx, "journalctl", "--unit", unit, "--lines", "6",
		"--output", "cat", "--no-pager").Output() // without them, the advice is still right
	return fmt.Errorf("the files are written, but the peer does not run. Its log ends with:\n%s\n"+
		"\"sudo journalctl -u underlay\" has the rest. Remove the cause, and repeat this command",
		strings.TrimSpace(string(lines)))
}
