package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/underlay/underlay/client"
)

// session is the state of a running command: a client of the peer, and the output.
type session struct {
	settings
	api   *client.Client
	in    io.Reader
	out   *sink
	notes io.Writer // for errors and notes
	json  bool
	quiet bool
	bar   *progress

	changes bool // the command changes the cluster
	lookup  func(string) (string, bool)
	links   map[string]string // results of linkTo
	program string            // as in Environment
}

// open chooses the peer, as resolve does, but does not connect.
func (g *globals) open(changes bool) (*session, error) {
	found, err := g.resolve(changes)
	if err != nil {
		return nil, err
	}
	api, err := client.New(found.client)
	if err != nil {
		return nil, usagef("%s: %w", found.source, err)
	}
	s := &session{
		settings: found, api: api, in: g.env.Stdin, out: &sink{w: g.env.Stdout}, notes: g.env.Stderr,
		json: g.json, quiet: g.quiet, program: g.env.Program, changes: changes, lookup: g.env.Lookup,
		links: make(map[string]string),
	}
	s.bar = newProgress(g.env.Stderr, !s.json && !s.quiet && IsTerminal(g.env.Stderr) &&
		variable(g.env.Lookup, "TERM") != "dumb")
	if found.note != "" {
		s.note("%s", found.note)
	}
	return s, nil
}

func (s *session) close() {
	s.bar.hide()
	s.api.Close()
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := w.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// note prints a message on standard error, unless --quiet is set.
func (s *session) note(format string, args ...any) {
	if s.quiet {
		return
	}
	s.bar.hide()
	fmt.Fprintln(s.notes, Pasteable(s.program, fmt.Sprintf("underlay: "+format, args...)))
}

// sink keeps the first write error, so that a truncated result ends with an error.
type sink struct {
	w   io.Writer
	err error
}

// Write implements io.Writer.
func (k *sink) Write(p []byte) (int, error) {
	if k.err != nil {
		return 0, k.err
	}
	n, err := k.w.Write(p)
	if err != nil {
		k.err = fmt.Errorf("print the result: %w", err)
	}
	return n, k.err
}

// printf prints a line of the result.
func (s *session) printf(format string, args ...any) {
	s.bar.hide()
	fmt.Fprintf(s.out, format+"\n", args...)
}

// object prints a result as JSON.
func (s *session) object(v any) error {
	s.bar.hide()
	return json.NewEncoder(s.out).Encode(v)
}

// result prints v with --json, short with --quiet, and else line. Empty texts print nothing.
func (s *session) result(v any, short, line string) error {
	switch {
	case s.json:
		return s.object(v)
	case s.quiet:
		line = short
	}
	if line != "" {
		s.printf("%s", line)
	}
	return nil
}

// noRoute is the API's message for unknown paths.
const noRoute = "not found"

var errNoRoute = errors.New("unknown API route")

// explain adds a remedy to an error.
func (s *session) explain(err error) error {
	answer, _ := errors.AsType[*client.Error](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.Canceled):
		return interrupted(err)
	case errors.Is(err, context.DeadlineExceeded) && s.timeout > 0:
		return fmt.Errorf("timed out after %s: %w", s.timeout, err)
	case errors.Is(err, client.ErrUnreachable) && s.guessed:
		return fmt.Errorf("%w\nYou have no running peer on this machine. Start one with "+
			"\"underlay dev\", or set the address of another with --api or %s", err, envAPI)
	case errors.Is(err, client.ErrUnreachable):
		return fmt.Errorf("%w (address from %s)", err, s.source)
	case answer != nil && answer.Status == http.StatusNotFound && answer.Message == noRoute:
		return fmt.Errorf("%s does not support this command; it may run another version, or not be a "+
			"peer: %w", s.api.URL(), errNoRoute)
	case answer != nil && answer.Status == http.StatusConflict:
		flags := strings.NewReplacer("force=true", "--force", "pins-only=true", "--pins-only")
		return errors.New(flags.Replace(err.Error()))
	case answer != nil && answer.Status == http.StatusUnauthorized && s.client.Token == "" &&
		s.client.User == "":
		return fmt.Errorf("%w\nThe API needs credentials. Set %s or %s, or use --token or --auth", err,
			envToken, envAuth)
	}
	return err
}
