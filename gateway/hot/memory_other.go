//go:build !linux

package hot

// physicalMemory returns a conservative guess that suits any machine.
func physicalMemory() int64 { return 4 << 30 }
