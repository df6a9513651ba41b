package cli

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// The exit codes. The program's help and docs/reference/cli.md describe them.
const (
	ExitOK           = 0
	ExitFailed       = 1
	ExitUsage        = 2
	ExitNotFound     = 3
	ExitUnreachable  = 4
	ExitUnauthorized = 5
	ExitInterrupted  = 130 // the code that shells use after SIGINT
)

// UsageError reports an invalid command line or invalid settings.
type UsageError struct{ Err error }

// Error implements error.
func (e UsageError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e UsageError) Unwrap() error { return e.Err }

// Usagef returns a [UsageError] with a formatted message.
func Usagef(format string, args ...any) error {
	return UsageError{Err: fmt.Errorf(format, args...)}
}

// Interruption reports that the user has interrupted a command.
type Interruption string

// Error implements error.
func (i Interruption) Error() string { return string(i) }

var (
	// ErrNotFound maps to exit code 3.
	ErrNotFound = errors.New("not found")
	// ErrUnreachable maps to exit code 4. It is for servers other than the peer, such as a CDN.
	ErrUnreachable = errors.New("unreachable")
)

// ExitCode maps the outcome of a command to the program's exit code.
func ExitCode(err error) int {
	if err == nil {
		return ExitOK
	}
	// The peer refuses to renew a certificate too soon. The HTTP status of that refusal would map to
	// ExitUnreachable, although the peer has answered.
	if client.CodeOf(err) == api.CodeRenewalLimit {
		return ExitFailed
	}
	if response, ok := errors.AsType[*client.Error](err); ok {
		return exitOfStatus(response.Status)
	}
	switch {
	case errors.As(err, new(Interruption)):
		return ExitInterrupted
	case errors.As(err, new(UsageError)):
		return ExitUsage
	case errors.Is(err, ErrNotFound):
		return ExitNotFound
	case errors.Is(err, client.ErrUnreachable), errors.Is(err, ErrUnreachable):
		return ExitUnreachable
	}
	return ExitFailed
}

func exitOfStatus(status int) int {
	switch status {
	case http.StatusBadRequest:
		return ExitUsage
	case http.StatusUnauthorized, http.StatusForbidden:
		return ExitUnauthorized
	case http.StatusNotFound, http.StatusGone:
		return ExitNotFound
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout:
		return ExitUnreachable
	}
	return ExitFailed
}

// checkUsage makes a command and its subcommands check their arguments, by default against their
// usage line. All failures are usage errors.
func checkUsage(cmd *cobra.Command) {
	check := cmd.Args
	if check == nil {
		check = argumentsOf(cmd.Use)
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if errors.As(err, new(UsageError)) {
			return err
		}
		if typo := checkTypos(cmd, args); typo != nil || err == nil {
			return typo
		}
		return Usagef("wrong number of arguments; the usage is: %s\nSee \"%s --help\"", cmd.UseLine(),
			cmd.CommandPath())
	}
	for _, sub := range cmd.Commands() {
		checkUsage(sub)
	}
}

// argumentsOf returns a check of the number of arguments, derived from a usage line such as
// "rollback NAME [CID]" or "rm NAME...".
func argumentsOf(use string) cobra.PositionalArgs {
	named := strings.Count(use, " ")
	optional := strings.Count(use, "[")
	if strings.Contains(use, "...") {
		return cobra.MinimumNArgs(named - optional)
	}
	return cobra.RangeArgs(named-optional, named)
}

// checkTypos refuses two common mistakes: an empty argument, which would mean the current
// directory, and a flag that begins with a typographic dash.
func checkTypos(cmd *cobra.Command, args []string) error {
	for i, arg := range args {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "–—−-"), "=")
		switch {
		case arg == "":
			return Usagef("argument %d is empty; is a variable of the shell not set?", i+1)
		case strings.IndexAny(arg, "–—−") == 0 && cmd.Flags().Lookup(name) != nil:
			return Usagef("argument %d begins with a typographic dash; type --%s", i+1, name)
		}
	}
	return nil
}

// CommandGroup makes cmd the parent of other commands. Without arguments it prints its help. An
// unknown subcommand is a usage error.
func CommandGroup(cmd *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	cmd.AddCommand(commands...)
	// Accept any arguments, because cobra's own error for an unknown subcommand is not a UsageError.
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		return unknownCommand(cmd, args[0])
	}
	return cmd
}

// unknownCommand returns the error for a subcommand that cmd lacks, with suggestions.
func unknownCommand(cmd *cobra.Command, name string) error {
	meant := suggestedFor(cmd, name)
	if near := closestCommand(cmd, name); near != nil && len(meant) == 0 {
		meant = []string{near.CommandPath()}
	}
	text := fmt.Sprintf("there is no command \"%s %s\"", cmd.CommandPath(), name)
	if len(meant) > 0 {
		text += fmt.Sprintf("; did you mean \"%s\"?", strings.Join(meant, `" or "`))
	}
	return Usagef("%s\nSee \"%s --help\"", text, cmd.CommandPath())
}

// unknownFlag adds the closest matching flag to the error as a suggestion.
func unknownFlag(cmd *cobra.Command, err error) error {
	if isGroup(cmd) && cmd.Flags().NArg() > 0 {
		return unknownCommand(cmd, cmd.Flags().Arg(0)) // the flag belongs to the intended command
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok || unknown.GetSpecifiedShortnames() != "" {
		return Usagef("%w; see \"%s --help\"", err, cmd.CommandPath())
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	text := fmt.Sprintf("%s has no flag --%s", cmd.Name(), unknown.GetSpecifiedName())
	if near := human.Closest(unknown.GetSpecifiedName(), names); near != "" {
		text += "; did you mean --" + near + "?"
	}
	return Usagef("%s\nSee \"%s --help\"", text, cmd.CommandPath())
}

// suggestedFor returns the paths of the subcommands, at any depth, whose SuggestFor field lists the
// given name.
func suggestedFor(cmd *cobra.Command, name string) (paths []string) {
	for _, sub := range cmd.Commands() {
		if slices.Contains(sub.SuggestFor, name) {
			paths = append(paths, sub.CommandPath())
		}
		paths = append(paths, suggestedFor(sub, name)...)
	}
	return paths
}

// closestCommand returns the subcommand whose name resembles the given one, or nil.
func closestCommand(cmd *cobra.Command, name string) *cobra.Command {
	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	if near := human.Closest(name, names); near != "" {
		sub, _, _ := cmd.Find([]string{near}) // Find succeeds, because near is the name of a subcommand
		return sub
	}
	return nil
}

// IsStatus reports whether err is a response with this status.
func IsStatus(err error, status int) bool {
	response, ok := errors.AsType[*client.Error](err)
	return ok && response.Status == status
}

// PrefixError prefixes an error with the name of the thing it concerns, unless the message already
// begins with that name.
//
// Foreign text of the user: the check looks for the name that the user gave, and does not depend on
// the error's wording.
func PrefixError(name string, err error) error {
	if strings.HasPrefix(err.Error(), name+" ") {
		return err
	}
	return fmt.Errorf("%s: %w", name, err)
}
