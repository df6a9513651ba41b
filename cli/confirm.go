package cli

import (
	"bufio"
	"context"
	"io"
	"os"
	"strings"
)

// Terminal returns standard input, if a person reads the output and can answer a prompt.
func (s *Session) Terminal() (in *os.File, ok bool) {
	in, ok = s.Stdin.(*os.File)
	return in, ok && IsTerminal(in) && IsTerminal(s.Stdout) && IsTerminal(s.Stderr) && s.HumanOutput()
}

// AwaitInput returns the result of read, or the error of ctx. After that error, read goes on until
// the process exits.
func AwaitInput(ctx context.Context, read func() (string, error)) (string, error) {
	type result struct {
		text string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		text, err := read()
		done <- result{text, err}
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case r := <-done:
		return r.text, r.err
	}
}

// ReadYes reads a line, and returns an error unless it is "y" or "yes".
func ReadYes(ctx context.Context, in io.Reader) error {
	line, err := AwaitInput(ctx, func() (string, error) {
		line, _ := bufio.NewReader(in).ReadString('\n') // on a read error, use the text read so far
		return strings.ToLower(strings.TrimSpace(line)), nil
	})
	if err == nil && line != "y" && line != "yes" {
		return Usagef("not confirmed; nothing was changed")
	}
	return err
}
