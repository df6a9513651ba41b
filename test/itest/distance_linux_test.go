package itest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The addresses at the two ends of a slow link.
const (
	nearAddr = "10.80.0.1"
	farAddr  = "10.80.0.2"
)

// farNetwork makes a network namespace that this one reaches with a round-trip time. It returns a
// program that runs the binary under test there. The delay is added in this process, because not
// every kernel has netem.
func farNetwork(t testing.TB, roundTrip time.Duration) (program string) {
	t.Helper()
	links, err := net.Interfaces()
	if os.Geteuid() != 0 || err != nil || len(links) != 1 {
		t.Skip("adds network devices: run it as root, under `unshare --net`")
	}
	keeper := exec.Command("sleep", "infinity")
	keeper.SysProcAttr = &unix.SysProcAttr{Cloneflags: unix.CLONE_NEWNET, Pdeathsig: unix.SIGKILL}
	if err := keeper.Start(); err != nil {
		t.Fatal(err)
	}
	var relays sync.WaitGroup
	t.Cleanup(func() {
		_ = keeper.Process.Kill() // fails if it has ended
		_ = keeper.Wait()         // reports the signal
		relays.Wait()
	})
	near, far := openTunnel(t, "near"), openTunnel(t, "far")
	pid := strconv.Itoa(keeper.Process.Pid)
	inside := "nsenter --net=/proc/" + pid + "/ns/net "
	for _, line := range []string{
		"ip link set lo up",
		"ip link set far netns " + pid,
		"ip address add " + nearAddr + "/24 dev near",
		"ip link set near up",
		inside + "ip link set lo up",
		inside + "ip address add " + farAddr + "/24 dev far",
		inside + "ip link set far up",
	} {
		words := strings.Fields(line)
		if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
	relays.Go(func() { delayPackets(near, far, roundTrip/2) })
	relays.Go(func() { delayPackets(far, near, roundTrip/2) })

	program = filepath.Join(t.TempDir(), "far-underlay")
	script := fmt.Sprintf("#!/bin/sh\nexec %s%q \"$@\"\n", inside, Underlay(t))
	if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return program
}

// openTunnel makes a network device whose packets pass through the returned file, until the test
// ends.
func openTunnel(t testing.TB, name string) *os.File {
	t.Helper()
	request, err := unix.NewIfreq(name)
	if err != nil {
		t.Fatal(err)
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Skipf("needs /dev/net/tun: %v", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		t.Fatalf("make the device %s: %v", name, err)
	}
	tunnel := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { tunnel.Close() })
	return tunnel
}

// delayPackets copies packets with a delay, until from is closed.
func delayPackets(from, to *os.File, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	underway := make(chan packet, 1<<16)
	var sender sync.WaitGroup
	defer sender.Wait()
	defer close(underway)
	sender.Go(func() {
		for p := range underway {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // a network may lose packets
		}
	})
	for {
		data := make([]byte, 1500) // the default size limit of a device
		n, err := from.Read(data)
		if err != nil {
			return
		}
		underway <- packet{data[:n], time.Now().Add(delay)}
	}
}
