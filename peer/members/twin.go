package members

import (
	"context"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p"

	"github.com/underlay/underlay/peer/link"
)

// ErrTwin reports another process with this peer's identity, for example after a copy of its data
// directory.
var ErrTwin = errors.New("another peer with the identity of this one is running already; " +
	"a data directory must not be used by two peers: stop one of them, or start it on an empty " +
	"directory")

// checkTwin checks that this process, and no other, responds at an address with this peer's
// identity. Of two processes the one that started later fails with ErrTwin. A libp2p host cannot
// connect to its own identity, so a temporary host with a random one makes the call.
func (p *Membership) checkTwin(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	twin, err := addrInfo(p.o.Host.ID(), addr)
	if err != nil {
		return err
	}
	asking, err := link.OpenCaller(libp2p.RandomIdentity, p.o.Secrets)
	if err != nil {
		return fmt.Errorf("identify the process at %s: %w", addr, err)
	}
	defer asking.Close()
	var there Life
	if err = asking.Connect(ctx, twin); err == nil {
		there, err = call[Life](ctx, asking, twin.ID, "Life", struct{}{})
	}
	if err != nil {
		return fmt.Errorf("identify the process at %s: %w", addr, err)
	}
	switch {
	case there.Process == p.life.Process:
		return nil
	case there.startTime().Before(p.life.Started):
		return fmt.Errorf("%w (at %s)", ErrTwin, addr)
	}
	p.o.Logger.Error("another peer with the identity of this one started later; it should stop by "+
		"itself", "addr", addr)
	return nil
}
