package config

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spf13/pflag"
)

// This file reads and compares parts of the settings, for programs that write a settings file.

// Read returns the settings of a document, and of the environment if getenv is not nil. It reports
// unknown settings and malformed values. It leaves all other checks to [Config.Validate], because
// the document may be incomplete.
func (d Document) Read(getenv func(string) (string, bool)) (Config, error) {
	l := loader{config: Default(getenv), sources: map[string]string{settingsFileKey: d.Name}}
	err := l.parse(d.Name, d.Text)
	l.loadEnv(getenv)
	l.finish(getenv)
	l.config.useVolunteerDefaults()
	return l.config, cmp.Or(err, l.faults.err())
}

// ReadFlags is like [Document.Read], for the environment and the flags of [BindFlags].
func ReadFlags(flags *pflag.FlagSet, getenv func(string) (string, bool)) (Config, error) {
	l := loader{config: Default(getenv), sources: make(map[string]string)}
	l.loadEnv(getenv)
	l.loadFlags(flags)
	l.finish(getenv)
	l.config.useVolunteerDefaults()
	return l.config, l.faults.err()
}

// IsSet reports whether a source has given a setting its value.
func (c Config) IsSet(path string) bool {
	return (&loader{config: c, sources: c.sources}).source(path) != ""
}

// Agrees reports whether a setting means the same in both. The order of a list does not matter.
func (c Config) Agrees(other Config, path string) bool {
	a, err := c.setting(path)
	if err != nil {
		return false
	}
	b, _ := other.setting(path) // both have the same table
	_, secret := a.field.(*Secret)
	return equalValues(a.value(), b.value()) ||
		!secret && slices.Equal(a.canonicalValue(), b.canonicalValue())
}

// setting returns the row of a path, with its field in a copy of c.
func (c Config) setting(path string) (Setting, error) {
	for _, s := range c.table() {
		if s.Path == path {
			return s, nil
		}
	}
	return Setting{}, errors.New(path + ": unknown setting")
}
