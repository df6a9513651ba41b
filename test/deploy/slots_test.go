package deploy

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
)

// machineIn returns a machine of a slot.
func machineIn(t *testing.T, slot string) machine {
	t.Helper()
	m := newMachine(t)
	m.write(bootFile, m.read(bootFile)+"SLOT="+slot+"\n")
	return m
}

// TestOnlyFirstSlotsFound checks that the peer of an added slot never founds a cluster.
func TestOnlyFirstSlotsFound(t *testing.T) {
	for slot, want := range map[string]int{"a": 3, "c": 3, "d": -1, "l": -1} {
		m := machineIn(t, slot)
		m.mustBoot()
		file := filepath.Join(m.dir, "etc/underlay/underlay.yaml")
		conf, err := config.Load(config.LoadOptions{File: file})
		if err != nil {
			t.Fatal(err)
		}
		if got := conf.Cluster.BootstrapExpect; got != want {
			t.Errorf("slot %s: got cluster.bootstrap_expect %d, want %d", slot, got, want)
		}
	}
}

// cautiousPeer replaces curl. The peer is ready, but has a caution twice, and then fails once.
const cautiousPeer = `[[ $* != *"-o /dev/null"* ]] || exit 0
case $(grep -c ^health "$LOG") in
0 | 1) echo "health: caution" >>"$LOG"; echo '{"caution":"do not replace another disk yet"}' ;;
2) echo "health: failure" >>"$LOG"; exit 22 ;;
*) echo "health: safe" >>"$LOG" ;;
esac`

// TestBootWaitsForSafety checks that the stack gets to the next slot only without a caution. A new
// peer that fetches the whole cluster is exempt.
func TestBootWaitsForSafety(t *testing.T) {
	for _, c := range []struct {
		name, slot          string
		used, copies, waits bool
	}{
		{name: "a replaced machine", slot: "b", used: true, waits: true},
		{name: "a replaced volume", slot: "b", waits: true},
		{name: "a replaced machine of an added slot", slot: "d", used: true, waits: true},
		{name: "a new peer with two copies", slot: "d", copies: true, waits: true},
		{name: "a new peer with all pins", slot: "d"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := machineIn(t, c.slot)
			if c.used {
				m.mustBoot()
				m.write("var/lib/underlay/cluster/identity.json", "{}")
			}
			if c.copies {
				m.write(copiesFile, "[Service]\n")
			}
			m.add("curl", cautiousPeer)
			commands, output, err := m.boot()
			if err != nil {
				t.Fatalf("boot: %v\n%s", err, output)
			}
			signal := "signal prod Slot" + strings.ToUpper(c.slot)
			if !c.waits {
				inOrder(t, commands, "signal prod Formed\nunderlay aws "+signal)
				return
			}
			inOrder(t, commands, "signal prod Formed", "health: failure", "health: safe", signal)
			if n := strings.Count(output, "do not replace another disk yet"); n != 1 {
				t.Errorf("got the caution %d times, want once:\n%s", n, output)
			}
		})
	}
}
