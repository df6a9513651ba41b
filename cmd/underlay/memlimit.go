package main

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// This file fits the garbage collector to the memory limit of the process's control groups. Beyond
// that limit the kernel or the service manager would act.

// memoryLimit returns the lowest limit of the process's control groups in bytes, or 0 if there is
// none. root is the machine's file system. It supports both versions of control groups.
func memoryLimit(root fs.FS) int64 {
	groups, err := fs.ReadFile(root, "proc/self/cgroup")
	if err != nil {
		return 0
	}
	least := int64(math.MaxInt64)
	for line := range strings.Lines(string(groups)) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3) // number:controllers:path
		if len(parts) != 3 {
			continue
		}
		switch {
		case parts[1] == "":
			least = min(least, lowestLimit(root, "sys/fs/cgroup", parts[2], "memory.max", "memory.high"))
		case parts[1] == "memory":
			least = min(least, lowestLimit(root, "sys/fs/cgroup/memory", parts[2], "memory.limit_in_bytes"))
		}
	}
	// Version 1 reports a number near the maximum if there is no limit.
	if least >= math.MaxInt64/2 {
		return 0
	}
	return least
}

// lowestLimit returns the lowest number in the named files of a group and all its ancestors.
func lowestLimit(root fs.FS, mount, group string, names ...string) int64 {
	least := int64(math.MaxInt64)
	for {
		for _, name := range names {
			text, err := fs.ReadFile(root, path.Join(mount, group, name))
			if err != nil {
				continue // the root group has none
			}
			// A file without a limit contains "max", which does not parse.
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
				least = min(least, n)
			}
		}
		if group == "/" || group == "." {
			return least
		}
		group = path.Dir(group)
	}
}
