package members

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// fakeMachines is a cloud of one machine.
type fakeMachines struct {
	self  string
	fault error
	gone  map[string]bool
}

func (f *fakeMachines) Machine(context.Context) (string, error) { return f.self, f.fault }

func (f *fakeMachines) Gone(_ context.Context, machine string) error {
	if !f.gone[machine] {
		return errors.New("it runs")
	}
	return f.fault
}

// A record has a slot, unless an operator has removed the peer or the record is old. A machine
// counts as gone only if the cloud says so.
func TestSlotsOfRecords(t *testing.T) {
	cloud := &fakeMachines{gone: map[string]bool{"1/eu/i-1": true}}
	for _, c := range []struct {
		name, record string
		machines     Machines
		slot         string
		gone         bool
	}{
		{"gone", `{"slot":"a","machine":"1/eu/i-1","addrs":null}`, cloud, "a", true},
		{"running", `{"slot":"a","machine":"1/eu/i-2","addrs":null}`, cloud, "a", false},
		{"no cloud", `{"slot":"a","machine":"1/eu/i-1","addrs":null}`, nil, "a", false},
		{"no machine", `{"slot":"a","addrs":null}`, cloud, "a", false},
		{"older version", `{"name":"prod-a","version":"v","addrs":["/ip4/192.0.2.1/tcp/1"]}`, cloud,
			"", false},
		{"removed", `{"slot":"a","machine":"1/eu/i-2","removed":true,"addrs":null}`, cloud, "", false},
		{"garbage", `{`, cloud, "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			record := pinset.MemberRecord{ID: testkit.PeerID(t), Record: []byte(c.record)}
			slot := ProfileOf(record).Slot
			err := MachineGoneCheck(c.machines)(t.Context(), record)
			if slot != c.slot || (err == nil) != c.gone {
				t.Errorf("slot %q, gone: %v", slot, err)
			}
		})
	}
}

// The peer asks for its machine's name until it has it. Failures are logged once.
func TestMachineName(t *testing.T) {
	var log bytes.Buffer
	cloud := &fakeMachines{fault: errors.New("no answer")}
	m := machine{machines: cloud, logger: slog.New(slog.NewTextHandler(&log, nil))}
	for range 3 {
		if got := m.name(t.Context()); got != "" {
			t.Errorf("the unknown machine is %q", got)
		}
	}
	if n := strings.Count(log.String(), "no answer"); n != 1 {
		t.Errorf("said %d times:\n%s", n, log.String())
	}
	cloud.self, cloud.fault = "1/eu/i-1", nil
	first := m.name(t.Context())
	cloud.self = "1/eu/i-2"
	if again := m.name(t.Context()); first != "1/eu/i-1" || again != first {
		t.Errorf("the machine is %q, then %q", first, again)
	}
	if none := (&machine{}).name(t.Context()); none != "" {
		t.Errorf("without a cloud the machine is %q", none)
	}
}
