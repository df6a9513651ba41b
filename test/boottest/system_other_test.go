//go:build !linux

package boottest

import (
	"errors"
	"syscall"
)

// No machine boots here. These names let the tests compile, and say why they are skipped.

const allPrivate = 0

func inNamespaces() *syscall.SysProcAttr { return nil }

func mount(_, _, _ string, _ uintptr, _ string) error { return errors.ErrUnsupported }
