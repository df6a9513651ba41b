//go:build !linux

package memory

// physical returns a conservative guess that suits any machine.
func physical() int64 { return 4 << 30 }
