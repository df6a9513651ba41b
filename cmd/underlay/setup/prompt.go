package setup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/textfile"
)

// terminal returns standard input, if it is a terminal.
func terminal(s *cli.Session) (in *os.File, ok bool) {
	in, ok = s.Stdin.(*os.File)
	return in, ok && cli.IsTerminal(in)
}

// asker asks questions on standard error.
type asker struct {
	s  *cli.Session
	in *bufio.Reader
}

func newAsker(s *cli.Session) asker { return asker{s, bufio.NewReader(s.Stdin)} }

// yes returns the answer to a question, which has no default. flags names the other way to answer.
func (a asker) yes(ctx context.Context, explanation, question, flags string) (bool, error) {
	_, interactive := terminal(a.s)
	fmt.Fprintln(a.s.Stderr, cli.Wrap(explanation, reportWidth))
	for {
		fmt.Fprint(a.s.Stderr, question+" [y/n] ")
		line, err := cli.AwaitInput(ctx, func() (string, error) { return a.in.ReadString('\n') })
		if !interactive || err != nil {
			fmt.Fprintln(a.s.Stderr)
		}
		switch answer := strings.ToLower(strings.TrimSpace(line)); {
		case ctx.Err() != nil:
			return false, ctx.Err()
		case answer == "y", answer == "yes", answer == "n", answer == "no":
			fmt.Fprintln(a.s.Stderr)
			return answer[0] == 'y', nil
		case !interactive || err != nil:
			return false, cli.Usagef("no answer, and nothing was changed; answer with %s", flags)
		}
	}
}

// readTicket returns the text of a file. Without one it reads standard input, with a prompt if that
// is a terminal.
func readTicket(ctx context.Context, s *cli.Session, file string) (string, error) {
	in, interactive := terminal(s)
	switch {
	case strings.Contains(file, ticketPrefix):
		return "", cli.Usagef("other users can see a command line, so the ticket is not accepted " +
			"there; paste it at the prompt, or name its file")
	case file != "" && file != "-":
		text, err := textfile.Read(file)
		if err != nil {
			return "", cli.Usagef("read the ticket: %w", err)
		}
		return string(text), nil
	case !interactive:
		return cli.AwaitInput(ctx, func() (string, error) {
			text, err := io.ReadAll(io.LimitReader(s.Stdin, maxTicket))
			return string(textfile.ToUTF8(text)), err
		})
	}
	// A terminal in its usual mode shows the ticket, and cuts a line at 4,095 bytes.
	usual, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return "", fmt.Errorf("hide the ticket: %w; name its file instead", err)
	}
	fmt.Fprint(s.Stderr, "Paste the ticket, and press Enter. It is not shown: ")
	text, err := readPasted(ctx, in)
	err = errors.Join(err, term.Restore(int(in.Fd()), usual))
	fmt.Fprintln(s.Stderr)
	return text, err
}

// pasteGap is the longest pause between the lines of one paste.
const pasteGap = 700 * time.Millisecond

// readPasted reads from a raw terminal until a line of text has ended, and nothing more arrives. A
// shell would otherwise run the further lines of a ticket, and keep them in its history. The last
// read goes on until the process exits.
func readPasted(ctx context.Context, in io.Reader) (text string, err error) {
	const ctrlC, ctrlD = "\x03", "\x04"
	for len(text) < maxTicket {
		limit := time.Duration(math.MaxInt64)
		if strings.ContainsAny(strings.TrimLeft(text, " \r\n"), "\r\n") {
			limit = pasteGap
		}
		wait, cancel := context.WithTimeout(ctx, limit)
		more, err := cli.AwaitInput(wait, func() (string, error) {
			buffer := make([]byte, 4096)
			n, err := in.Read(buffer)
			return string(buffer[:n]), err
		})
		cancel()
		switch text += more; {
		case strings.Contains(more, ctrlC):
			return "", context.Canceled
		case strings.Contains(more, ctrlD), errors.Is(err, io.EOF),
			errors.Is(err, context.DeadlineExceeded):
			return text, nil
		case err != nil:
			return "", err
		}
	}
	return text, nil
}
