package members

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
)

// machineTimeout bounds the lookup of this machine's name. The peer works without the name.
const machineTimeout = time.Second

// Machines returns facts about the machines of peers. Its methods may block until ctx ends.
type Machines interface {
	// Machine returns the unique name of the machine that runs this process.
	Machine(ctx context.Context) (string, error)
	// Gone returns nil if a machine will never run again. Otherwise the error says why it still might.
	Gone(ctx context.Context, machine string) error
}

// errUnmonitored explains why a silent member is not removed automatically.
var errUnmonitored = errors.New("its machine is not monitored; remove the member if that is gone")

// MachineGoneCheck returns a function that checks the machine named in a member's record. That
// function returns nil if the machine will never run again, and otherwise why it still might. With
// nil Machines it always fails.
func MachineGoneCheck(machines Machines) func(context.Context, pinset.MemberRecord) error {
	return func(ctx context.Context, r pinset.MemberRecord) error {
		m, err := decodeMember(r)
		switch {
		case err != nil:
			return err
		case machines == nil || m.Machine == "":
			return errUnmonitored
		}
		if err := machines.Gone(ctx, m.Machine); err != nil {
			return fmt.Errorf("machine %s: %w", m.Machine, err)
		}
		return nil
	}
}

// machine caches the name of this peer's machine, which never changes for a process.
type machine struct {
	machines Machines
	logger   *slog.Logger

	mu     sync.Mutex
	cached string
	// logged is set once a failed lookup of the machine's name has been logged.
	logged bool
}

// name returns the machine's name, or an empty string while it is unknown.
func (m *machine) name(ctx context.Context) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.machines == nil || m.cached != "" {
		return m.cached
	}
	ctx, cancel := context.WithTimeout(ctx, machineTimeout)
	defer cancel()
	var err error
	m.cached, err = m.machines.Machine(ctx)
	if err != nil && !m.logged && ctx.Err() == nil {
		m.logged = true
		m.logger.Warn("cannot identify this machine, so a new peer cannot replace this one "+
			"automatically; retrying", "error", err)
	}
	return m.cached
}
