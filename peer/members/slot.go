package members

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/underlay/underlay/consensus"
)

// machineTimeout bounds the question for this machine's name. Then the peer goes on without it.
const machineTimeout = time.Second

// Machines returns facts about the machines of peers. Its methods may block until ctx ends.
type Machines interface {
	// Machine returns the unique name of the machine that runs this process.
	Machine(ctx context.Context) (string, error)
	// Gone returns nil if a machine will never run again, and otherwise the reason for doubt.
	Gone(ctx context.Context, machine string) error
}

// errUnwatched explains why a silent member keeps its place.
var errUnwatched = errors.New("nobody can tell whether its machine is gone: remove the member if " +
	"it is")

// SlotOf returns the slot in a peer's record, or an empty string.
func SlotOf(r consensus.MemberRecord) string {
	m, err := decodeMember(r)
	if err != nil || m.Removed {
		return ""
	}
	return m.Slot
}

// Gone returns the function that returns nil if the machine in a record is gone for good, and
// otherwise the reason for doubt. machines may be nil.
func Gone(machines Machines) func(context.Context, consensus.MemberRecord) error {
	return func(ctx context.Context, r consensus.MemberRecord) error {
		m, err := decodeMember(r)
		switch {
		case err != nil:
			return err
		case machines == nil || m.Machine == "":
			return errUnwatched
		}
		if err := machines.Gone(ctx, m.Machine); err != nil {
			return fmt.Errorf("machine %s: %w", m.Machine, err)
		}
		return nil
	}
}

// machine caches the name of this peer's machine, which never changes for a process.
type machine struct {
	of     Machines
	logger *slog.Logger

	mu    sync.Mutex
	known string
	told  bool // the failure was logged
}

// name returns the machine's name, or an empty string while it is unknown.
func (m *machine) name(ctx context.Context) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.of == nil || m.known != "" {
		return m.known
	}
	ctx, cancel := context.WithTimeout(ctx, machineTimeout)
	defer cancel()
	var err error
	if m.known, err = m.of.Machine(ctx); err != nil && !m.told && ctx.Err() == nil {
		m.told = true
		m.logger.Warn("cannot find out which machine this is, so no new peer can take this one's place "+
			"by itself; retrying", "error", err)
	}
	return m.known
}
