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

// ReadYes reads a line, and returns an error unless it is "y" or "yes". If ctx ends first, ReadYes
// returns, but its goroutine keeps waiting for the line.
func ReadYes(ctx context.Context, in io.Reader) error {
	response := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(in).ReadString('\n') // on a read error, use the text read so far
		response <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case line := <-response:
		if line != "y" && line != "yes" {
			return Usagef("not confirmed; nothing was changed")
		}
		return nil
	}
}
