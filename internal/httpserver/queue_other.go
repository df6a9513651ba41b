//go:build !linux

package httpserver

import "errors"

// ignoreNew is not supported here.
func ignoreNew(backlogListener) error { return errors.ErrUnsupported }

// hasBacklog returns false, because the queue is unknown here.
func hasBacklog(backlogListener) bool { return false }
