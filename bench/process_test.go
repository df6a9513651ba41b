package bench

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/test/testkit"
)

// cpuTime returns the processor time of the processes so far, user and system time together.
func cpuTime(b *testing.B, pids []int) time.Duration {
	b.Helper()
	var sum time.Duration
	for _, pid := range pids {
		// This is the result of clock_getcpuclockid on Linux. /proc counts only in steps of 10 ms.
		clock := int32(^pid<<3 | 2)
		var used unix.Timespec
		testkit.Must(b, unix.ClockGettime(clock, &used))
		sum += time.Duration(used.Nano())
	}
	return sum
}

// memory returns the proportional set size of the processes in MiB, which divides shared pages
// among the processes that share them.
func memory(b *testing.B, pids []int) float64 {
	b.Helper()
	var kib int
	for _, pid := range pids {
		n, err := proportional(pid)
		if err != nil {
			b.Fatal(err)
		}
		kib += n
	}
	return float64(kib) / 1024
}

func proportional(pid int) (int, error) {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if err != nil {
		return 0, err
	}
	for lines := bufio.NewScanner(bytes.NewReader(raw)); lines.Scan(); {
		if fields := strings.Fields(lines.Text()); fields[0] == "Pss:" {
			return strconv.Atoi(fields[1])
		}
	}
	return 0, errors.New("the kernel does not report proportional set sizes")
}
