package config

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/human"
)

// Fault is one problem with the settings. Extract it from this package's errors with errors.As. The
// error's text has one line per fault.
type Fault struct {
	Setting string // path of the setting, as in the file: cluster.secret
	Problem string // the problem, if possible with the remedy; never a secret
	Source  string // source of the value; empty if unknown or the default

	// value tells apart the faults of one setting, if it is set. It may be a secret, so it is a
	// function, which no log prints.
	value func() string
}

// Is reports whether target is the same mistake: the same value of the same setting. The position
// of the value in a list does not matter.
func (f *Fault) Is(target error) bool {
	other, ok := target.(*Fault)
	if !ok || f.Setting != other.Setting {
		return false
	}
	if f.value == nil || other.value == nil {
		return f.Problem == other.Problem
	}
	return f.value() == other.value()
}

// Error returns the fault as one line.
func (f *Fault) Error() string {
	text := f.Setting + ": " + f.Problem
	if f.Source != "" {
		text += " (" + f.Source + ")"
	}
	return text
}

// faults collects all faults, so that they are reported together.
type faults []*Fault

func (fs *faults) add(setting, format string, args ...any) {
	fs.addFrom("", setting, format, args...)
}

// causedBy records the value that has caused the last fault; see [Fault.Is].
func (fs faults) causedBy(value any) {
	fs[len(fs)-1].value = func() string { return fmt.Sprint(value) }
}

// note adds a problem, unless it is empty.
func (fs *faults) note(setting, problem string) {
	if problem != "" {
		fs.add(setting, "%s", problem)
	}
}

func (fs *faults) addFrom(source, setting, format string, args ...any) {
	*fs = append(*fs, &Fault{Setting: setting, Problem: fmt.Sprintf(format, args...), Source: source})
}

// err joins the faults, or returns nil if there are none.
func (fs faults) err() error {
	errs := make([]error, len(fs))
	for i, f := range fs {
		errs[i] = f
	}
	return errors.Join(errs...)
}

// locate fills in the source of each fault.
func (fs faults) locate(sources map[string]string) {
	for _, f := range fs {
		if f.Source == "" {
			f.Source = sourceOf(sources, f.Setting)
		}
	}
}

// sourceOf returns the source of a path, or else of the paths that contain it. A list has one
// source for all its elements.
func sourceOf(sources map[string]string, path string) string {
	for path != "" {
		if source, ok := sources[path]; ok {
			return source
		}
		path = path[:max(strings.LastIndexAny(path, ".["), 0)]
	}
	return ""
}

// Source returns the source of a setting's value: "default", a file and line, an environment
// variable or a flag. path is as in [Settings], or a path below ipfs.
func (c Config) Source(path string) string {
	if source := sourceOf(c.sources, path); source != "" {
		return source
	}
	return "default"
}

// namePattern matches setting names. Messages do not echo other keys, because a missing space can
// make a secret part of a key, as in "secret:0123".
var namePattern = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,40}$`)

// safeKey returns the key if it is safe to show in messages, or a placeholder.
func safeKey(key string) string {
	if namePattern.MatchString(key) {
		return key
	}
	return hiddenKey
}

const hiddenKey = "(a key that is not a name)"

// didYouMean returns the second half of a message about an unknown name.
func didYouMean(prefix, suggestion string) string {
	return unless(suggestion == "", ", did you mean "+prefix+suggestion+"?")
}

// serviceVarPattern matches the variables that Kubernetes sets for a service named underlay.
var serviceVarPattern = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT(_[0-9]+_.*)?)$`)

// CheckVariables judges the variables of environ that look like settings but are none. It refuses
// misspellings, because the peer would run with the default instead, such as in the public network.
// The rest get a warning, because they may belong to Docker's links or to an application. environ
// has the form of [os.Environ]. others are the program's other valid variables.
func CheckVariables(environ []string, others ...string) (warnings []string, err error) {
	const prefix, lettersPerSlip = "UNDERLAY_", 6
	var settings []string
	for _, s := range Settings() {
		settings = append(settings, strings.TrimPrefix(s.Env, prefix))
	}
	for _, v := range slices.Sorted(slices.Values(environ)) {
		name, _, _ := strings.Cut(v, "=")
		word, ours := strings.CutPrefix(name, prefix)
		if !ours || name == EnvFile || slices.Contains(settings, word) ||
			slices.Contains(others, name) || serviceVarPattern.MatchString(name) {
			continue
		}
		problem := "environment variable " + safeKey(name) + " is not a setting"
		meant := human.Closest(word, settings)
		if meant != "" && human.Distance(word, meant) <= len(word)/lettersPerSlip {
			err = errors.Join(err, fmt.Errorf("%s; rename it to %s, or unset it", problem, prefix+meant))
		} else {
			warnings = append(warnings, problem+" and has no effect"+didYouMean(prefix, meant))
		}
	}
	return warnings, err
}
