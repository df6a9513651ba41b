package itest

import (
	"cmp"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// lineQuality describes the line of a host. This process applies it to each packet, because not
// every kernel has netem.
type lineQuality struct {
	roundTrip     time.Duration
	loss          float64 // the share of lost packets, in each direction
	bitsPerSecond int     // in each direction; 0: unlimited
	// queue is the longest wait of a packet for a line with limited bandwidth. The default is 1 s.
	queue time.Duration
}

// connect relays the packets between two tunnels until the test ends.
func (q lineQuality) connect(t testing.TB, a, b *os.File) {
	var relays sync.WaitGroup
	relays.Go(func() { q.relay(a, b) })
	relays.Go(func() { q.relay(b, a) })
	t.Cleanup(func() {
		a.Close()
		b.Close()
		relays.Wait()
	})
}

// openTunnel makes a network device whose packets pass through the returned file, until the test
// ends.
func openTunnel(t testing.TB, ns Namespace, name string) *os.File {
	t.Helper()
	request, err := unix.NewIfreq(name)
	if err != nil {
		t.Fatal(err)
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	var fd int
	if err := ns.enter(func() (err error) {
		fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
		return err
	}); err != nil {
		t.Skipf("needs /dev/net/tun: %v", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		t.Fatalf("make the device %s: %v", name, err)
	}
	tunnel := os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { tunnel.Close() })
	return tunnel
}

// relay copies packets until from is closed.
func (q lineQuality) relay(from, to *os.File) {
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
	var busyUntil time.Time
	for {
		data := make([]byte, 1500) // the default size limit of a device
		n, err := from.Read(data)
		if err != nil {
			return
		}
		wait := max(0, time.Until(busyUntil))
		if rand.Float64() < q.loss || wait > cmp.Or(q.queue, time.Second) {
			continue
		}
		if q.bitsPerSecond > 0 {
			wait += time.Duration(8*n) * time.Second / time.Duration(q.bitsPerSecond)
		}
		busyUntil = time.Now().Add(wait)
		underway <- packet{data[:n], busyUntil.Add(q.roundTrip / 2)}
	}
}
