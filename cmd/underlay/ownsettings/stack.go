// Package ownsettings keeps the operator's own settings for the machines of an AWS stack.
//
// They are a settings file in the SecureString /underlay/STACK/settings. The stack names one
// version of it, so an edit reaches no machine by accident, and a rollback restores the earlier
// settings. A setting that names a file has the value ssm:NAME, for the parameter
// /underlay/STACK/settings/NAME.
//
// The same checks run before a version is stored, and on each machine. Errors never show a secret.
//
// Start reading at [Stack.Save].
package ownsettings

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/aws"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/textfile"
)

// Stack is a CloudFormation stack of deploy/aws. It need not exist yet.
type Stack struct {
	Cloud *aws.Cloud
	Name  string
	// Inspect checks valid settings further, including the files that they name.
	Inspect func(config.Config) error
	// Warn shows a warning to the operator.
	Warn func(any)
}

// InvalidError reports settings that a peer cannot use. Only the operator can repair them.
type InvalidError struct{ error }

func (s Stack) parameter() string { return "/underlay/" + s.Name + "/settings" }

// Save checks a settings file, stores it, and returns its version. It stores nothing if the error
// is [InvalidError].
func (s Stack) Save(ctx context.Context, file string) (version int, err error) {
	text, err := textfile.Read(file)
	switch {
	case err != nil:
		return 0, InvalidError{fmt.Errorf("read settings file: %w", err)}
	case len(text) == 0:
		return 0, InvalidError{fmt.Errorf("%s is empty; for no settings, use SettingsVersion=none", file)}
	case len(text) > aws.MaxSecret:
		return 0, InvalidError{fmt.Errorf("%s has %d bytes, and a parameter holds at most %d; remove "+
			"comments and default values", file, len(text), aws.MaxSecret)}
	}
	parameters, err := s.check(ctx, config.Document{Name: file, Text: text})
	if err != nil {
		return 0, err
	}
	return s.Cloud.SaveSecret(ctx, s.parameter(), string(text), parameters["KeyArn"])
}

// Check checks a stored version with the current values of its secrets.
func (s Stack) Check(ctx context.Context, version string) error {
	own, err := s.read(ctx, version)
	if err == nil {
		_, err = s.check(ctx, own)
	}
	return err
}

// Apply adds a stored version to the settings file of a machine. It writes the files that the
// version names into dir. After an error the settings file is unchanged.
func (s Stack) Apply(ctx context.Context, version, file, dir string) error {
	base, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("read the stack's settings: %w", err)
	}
	own, err := s.read(ctx, version)
	if err != nil {
		return err
	}
	conf, err := s.resolve(ctx, base, own, dir)
	if err != nil {
		return err
	}
	text, err := conf.Export()
	if err != nil {
		return err
	}
	title := "# Written by aws-boot, with version " + version + " of " + s.parameter() + ".\n"
	return disk.WritePrivate(file, append([]byte(title), text...))
}

var versionPattern = regexp.MustCompile(`^[1-9][0-9]*$`)

func (s Stack) read(ctx context.Context, version string) (config.Document, error) {
	if !versionPattern.MatchString(version) {
		return config.Document{}, InvalidError{fmt.Errorf("the version must be a number, is %q", version)}
	}
	name := s.parameter() + ":" + version
	text, err := s.Cloud.Secret(ctx, name)
	if aws.IsMissing(err) {
		err = InvalidError{fmt.Errorf("%s has no version %s; \"underlay aws save-settings\" stores one",
			s.parameter(), version)}
	}
	return config.Document{Name: name, Text: []byte(text)}, err
}

// check tries settings without a machine. It returns the stack's parameters.
func (s Stack) check(ctx context.Context, own config.Document) (map[string]string, error) {
	parameters, err := s.Cloud.StackParameters(ctx, s.Name)
	if err != nil {
		return nil, err
	}
	if parameters == nil {
		s.Warn("there is no stack " + s.Name + " in this region yet, so its parameters were not " +
			"compared with the settings")
	}
	dir, err := os.MkdirTemp("", "underlay-settings-")
	if err != nil {
		return nil, fmt.Errorf("check the settings: %w", err)
	}
	defer os.RemoveAll(dir)
	_, err = s.resolve(ctx, exampleBase(parameters), own, dir)
	return parameters, err
}

// resolve returns the checked settings of a machine, whose own files are in dir.
func (s Stack) resolve(ctx context.Context, base []byte, own config.Document,
	dir string) (config.Config, error) {
	rules := rulesFor(base)
	conf, err := rules.Extend(own)
	if err != nil {
		return conf, InvalidError{err}
	}
	var faults []error
	files := conf.Files()
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if rules.Reserved[path] != "" {
			continue
		}
		local := filepath.Join(dir, path)
		problem, err := s.fetch(ctx, *files[path], local)
		if err != nil {
			return conf, fmt.Errorf("%s: %w", path, err)
		}
		if problem != "" {
			faults = append(faults,
				&config.Fault{Setting: path, Problem: problem, Source: conf.Source(path)})
		}
		*files[path] = local
	}
	if err = errors.Join(faults...); err == nil {
		err = s.Inspect(conf)
	}
	if err != nil {
		return conf, InvalidError{err}
	}
	return conf, nil
}

var referencePattern = regexp.MustCompile(`^ssm:[A-Za-z0-9_.-]+$`)

// fetch writes the parameter that ssm:NAME refers to into a file. problem is the operator's mistake,
// if there is one.
func (s Stack) fetch(ctx context.Context, reference, file string) (problem string, err error) {
	if !referencePattern.MatchString(reference) {
		return "must be ssm:NAME, because a new machine has none of your files; store the content in " +
			"the parameter " + s.parameter() + "/NAME", nil
	}
	name := s.parameter() + "/" + strings.TrimPrefix(reference, "ssm:")
	content, err := s.Cloud.Secret(ctx, name)
	switch {
	case aws.IsMissing(err):
		return "the parameter " + name + " does not exist; create it with aws ssm put-parameter", nil
	case err != nil:
		return "", err
	case strings.TrimSpace(content) == "":
		return "the parameter " + name + " is blank", nil
	}
	return "", disk.WritePrivate(file, []byte(content))
}
