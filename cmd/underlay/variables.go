package main

import (
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
)

func (e environment) checkVariables() (warnings []string, err error) {
	return config.CheckVariables(e.environ, append(cli.EnvNames(), envColdRound, envColdPackSize)...)
}

// checkVariablesFirst makes the commands that take settings from the environment refuse a
// misspelled one.
func (e environment) checkVariablesFirst(root *cobra.Command) {
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "daemon", "dev", "config", "init", "join":
			cmd.PreRunE = func(*cobra.Command, []string) error {
				_, err := e.checkVariables()
				return wrongSettings(err)
			}
		}
	}
}

// warnOfVariables warns about the environment variables that have no effect.
func (e environment) warnOfVariables() {
	warnings, _ := e.checkVariables() // checkVariablesFirst reports the error
	for _, warning := range warnings {
		e.warn(warning)
	}
}
