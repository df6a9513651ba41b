package cli

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"
)

const (
	barWidth  = 24
	barPeriod = 100 * time.Millisecond // the minimum time between redraws of the progress line
	clearLine = "\r\x1b[K"
)

// Progress shows a line of progress on a terminal. It is safe for concurrent use. The zero value
// shows nothing.
type Progress struct {
	w io.Writer // the terminal; if it is nil, no progress is shown

	mu    sync.Mutex
	shown bool
	drawn time.Time
}

// NewProgress returns a progress line on a terminal.
func NewProgress(terminal io.Writer) *Progress { return &Progress{w: terminal} }

// Visible reports whether the progress line is shown at all.
func (p *Progress) Visible() bool { return p.w != nil }

// Show updates the progress line. A total of 0 means unknown, and shows no bar.
func (p *Progress) Show(what string, done, total uint64, text string) {
	if !p.Visible() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown && time.Since(p.drawn) < barPeriod && (total == 0 || done < total) {
		return
	}
	line := what + "  "
	if total > 0 {
		line += bar(done, total) + "  "
	}
	// Truncate the progress line to the terminal's width, so that it does not wrap.
	fmt.Fprintf(p.w, "%s%.*s", clearLine, p.width()-1, line+text)
	p.shown = true
	p.drawn = time.Now()
}

// Hide removes the progress line, so that other output can be printed.
func (p *Progress) Hide() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown {
		fmt.Fprint(p.w, clearLine)
		p.shown = false
	}
}

// width returns the width of the terminal, or 80 if it is unknown.
func (p *Progress) width() int {
	if file, ok := p.w.(*os.File); ok {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil && width > 0 {
			return width
		}
	}
	return 80
}

func bar(done, total uint64) string {
	done = min(done, total)
	full := int(done * barWidth / total)
	return fmt.Sprintf("[%s%s] %3d%%", strings.Repeat("=", full), strings.Repeat(" ", barWidth-full),
		done*100/total)
}
