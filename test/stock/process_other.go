//go:build !linux

package stock

import "syscall"

// childAttributes returns none, because only Linux can end a process with its parent.
func childAttributes() *syscall.SysProcAttr { return nil }
