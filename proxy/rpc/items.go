package rpc

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/httperr"
)

// The output of a command is short until it exceeds one of these limits.
const (
	shortSize = 64 << 10
	shortTime = 3 * time.Second
)

// failsAfterItems reports whether a command prints results or errors of single items, and fails at
// its end if an item has failed. Others, such as block/rm, report such errors in the output alone.
func failsAfterItems(r *http.Request) bool {
	switch commandOf(r) {
	case "files/rm", "ping", "provide/once", "repo/gc", "repo/verify", "routing/findpeer",
		"routing/provide", "stats/dht", "swarm/peering/rm":
		return true
	case "pin/ls":
		return arguments(r) > 0
	}
	return false
}

// shortOutput buffers the output of a command while it is short, so that a failure can still set
// the status. The zero value buffers nothing.
type shortOutput struct {
	holding bool
	began   time.Time // of the first write
	buffer  bytes.Buffer
}

// pass takes the next output, and returns the bytes to send now. The first write after a limit
// releases the buffer, so no timer is needed.
func (s *shortOutput) pass(p []byte) []byte {
	if !s.holding {
		return p
	}
	s.began = cmp.Or(s.began, time.Now())
	long := s.buffer.Len() > shortSize || time.Since(s.began) > shortTime
	s.buffer.Write(p)
	if long {
		return s.release()
	}
	return nil
}

// release ends the buffering, and returns the buffered bytes.
func (s *shortOutput) release() []byte {
	held := s.buffer.Bytes()
	*s = shortOutput{}
	return held
}

// withItemErrors returns the final error of a command, followed by the errors in its output.
func withItemErrors(final string, output io.Reader) string {
	const limit = 1 << 20
	lines, _ := io.ReadAll(io.LimitReader(output, limit)) // the final error is reported in any case
	var items []string
	for line := range bytes.Lines(lines) {
		if text := itemError(line); !strings.Contains(final, text) {
			items = append(items, text)
		}
	}
	if len(items) == 0 {
		return final
	}
	return final + ": " + strings.Join(items, "; ")
}

// itemError returns the error in a line of output, or "". A line that is not JSON is returned whole.
func itemError(line []byte) string {
	var text string // files/rm
	if json.Unmarshal(line, &text) == nil {
		return text
	}
	var item struct {
		Error   string `json:"Error"`   // repo/gc
		Msg     string `json:"Msg"`     // repo/verify
		Text    string `json:"Text"`    // ping
		Success bool   `json:"Success"` // ping
	}
	if json.Unmarshal(line, &item) != nil {
		return string(bytes.TrimSpace(line))
	}
	if item.Success {
		return ""
	}
	return cmp.Or(item.Error, item.Msg, item.Text)
}

// rootError returns the error in a line of the output of dag/import, or nil. That command succeeds
// even if it cannot pin a root.
func rootError(line []byte) error {
	var item struct {
		Root struct {
			PinErrorMsg string `json:"PinErrorMsg"`
		} `json:"Root"`
	}
	if json.Unmarshal(line, &item) != nil || item.Root.PinErrorMsg == "" {
		return nil
	}
	return httperr.Refusal(http.StatusInternalServerError, errors.New(item.Root.PinErrorMsg))
}
