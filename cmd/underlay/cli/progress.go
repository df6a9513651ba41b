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
	barPeriod = 100 * time.Millisecond // between updates
	clearLine = "\r\x1b[K"
)

// progress shows a line of progress on a terminal. It is safe for concurrent use.
type progress struct {
	w  io.Writer
	on bool

	mu    sync.Mutex
	shown bool
	drawn time.Time
}

// show updates the line. A total of 0 means unknown, and shows no bar.
func (p *progress) show(what string, done, total uint64, text string) {
	if !p.on {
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
	fmt.Fprintf(p.w, "%s%.*s", clearLine, p.width()-1, line+text) // a longer line would wrap
	p.shown = true
	p.drawn = time.Now()
}

// hide removes the line, so that other output can be printed.
func (p *progress) hide() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shown {
		fmt.Fprint(p.w, clearLine)
		p.shown = false
	}
}

// width returns the width of the terminal, or 80 if it is unknown.
func (p *progress) width() int {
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
