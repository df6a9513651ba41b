package logging

import (
	"log/slog"
	"strings"
	"time"
	"unicode"
)

// This file logs repeated failures without flooding the log. It logs a failure once, and again when
// its cause changes or a minute has passed.

// interval is the interval at which the same cause is logged.
const interval = time.Minute

// Throttle tracks one operation that may fail. Only one goroutine at a time may use it.
type Throttle struct {
	Logger          *slog.Logger
	FailureMessage  string // logged when the operation fails
	RecoveryMessage string // logged when the operation works again

	cause  string // cause of the last failure; empty: it works
	logged time.Time
}

// Record records the outcome of an attempt. Causes that differ only in digits, such as the port of
// a DNS request, count as the same.
func (t *Throttle) Record(err error) {
	if err == nil {
		if t.cause != "" {
			t.Logger.Info(t.RecoveryMessage)
		}
		t.cause = ""
		return
	}
	cause := strings.Map(withoutDigits, err.Error())
	if cause != t.cause || time.Since(t.logged) >= interval {
		t.Logger.Warn(t.FailureMessage, "error", err)
		t.cause = cause
		t.logged = time.Now()
	}
}

func withoutDigits(r rune) rune {
	if unicode.IsDigit(r) {
		return -1
	}
	return r
}
