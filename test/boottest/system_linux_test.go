package boottest

import (
	"fmt"
	"syscall"
)

// allPrivate has the flags of mount that hide all later mounts from the host.
const allPrivate = syscall.MS_REC | syscall.MS_PRIVATE

// inNamespaces gives a process its own mounts, network and process IDs. It ends with its parent.
func inNamespaces() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		Pdeathsig:  syscall.SIGKILL,
	}
}

func mount(source, target, kind string, flags uintptr, data string) error {
	if err := syscall.Mount(source, target, kind, flags, data); err != nil {
		return fmt.Errorf("mount %s: %w", target, err)
	}
	return nil
}
