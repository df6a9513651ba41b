package itest

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// commandsOf returns the arguments of the commands in one section of a page.
func commandsOf(t *testing.T, page, heading string) (commands [][]string) {
	t.Helper()
	_, section, _ := strings.Cut(page, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for line := range strings.Lines(section) {
		if args, found := strings.CutPrefix(line, "    underlay "); found {
			commands = append(commands, strings.Fields(args))
		}
	}
	if len(commands) == 0 {
		t.Fatalf("the section %q has no commands", heading)
	}
	return commands
}

// The commands of the page "Grow and shrink" work in their order, and have the effects that it
// promises. Clients use the cluster meanwhile.
func TestGrowPage(t *testing.T) {
	t.Parallel()
	page := testkit.ReadFile(t, filepath.Join(root(), "docs", "operate", "grow.md"))
	g := startGrowth(t, machine{"a", 30}, machine{"b", 30}, machine{"c", 40})
	follow := func(heading string) {
		for _, args := range commandsOf(t, string(page), heading) {
			g.command(args...)
		}
	}
	for seed := range uint64(60) {
		g.must(nil, g.library.add(g.Peers[0], seed, 300<<10))
	}
	readers := newClients(t, 0)
	readers.run("reader", readInterval,
		func(int) error { return g.library.through(g.library.readAny) })

	follow("Choose the number of copies")
	g.join(machine{"a", 20}, machine{"b", 30})
	follow("Add a peer")
	follow("Set the pace")
	g.awaitRest()

	leaving := g.Peers[1]
	g.library.shut(leaving)
	follow("Remove a peer")
	g.StopRemoved(leaving)
	g.awaitRest()
	readers.stop()
	readers.expectNoFailures()
	g.expectAllStored()
	Eventually(t, 20*time.Second, func() error { // the overview may be a second old
		return contains(g.command("status"), "1 peer may be lost")
	})
}
