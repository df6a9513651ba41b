package main

import (
	"os"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

func TestInvalidMirrorSettings(t *testing.T) {
	for flags, want := range map[string]string{
		"--mirror=nonsense!":                  "mirror.source",
		"--mirror=ftp://ann:hunter2@a.test/x": "mirror.source",
		"--mirror=a.test --mirror-part=6/5":   "mirror.part",
		"--mirror-part=1/5":                   "mirror.part",
	} {
		dir := t.TempDir()
		var out strings.Builder
		args := strings.Fields("daemon --public-network=false --data-dir " + dir + " " + flags)
		code := run(t.Context(), args,
			environment{lookup: func(string) (string, bool) { return "", false }, stdout: &out,
				stderr: &out})
		written, err := os.ReadDir(dir)
		testkit.Must(t, err)
		if got := out.String(); code != 2 || len(written) > 0 || !strings.Contains(got, want) ||
			strings.Count(got, "\n") != 2 || strings.Contains(got, "hunter2") {
			t.Errorf("%s: exit code %d, files %v, output %s", flags, code, written, got)
		}
	}
}

func TestResizedLimit(t *testing.T) {
	for name, tt := range map[string]struct{ limit, held, used, garbage, capacity, want uint64 }{
		"raised, full of its pieces": {800, 800, 800, 0, 2000, 1600},
		"raised, with other pins":    {400, 400, 900, 0, 2000, 1200},
		"raised, with garbage":       {800, 400, 900, 500, 2000, 1600},
		"raised during a fetch":      {800, 100, 700, 0, 1100, 800},
		"pieces share blocks":        {800, 800, 100, 0, 2000, 1600},
		"lowered below its pieces":   {800, 800, 800, 0, 500, 400},
		"lowered above an own limit": {100, 100, 100, 0, 500, 100},
	} {
		const MB = 1e6
		s := volunteerState{Limit: tt.limit * MB, Capacity: 1000 * MB}
		space := api.DiskVitals{Used: tt.used * MB, Garbage: tt.garbage * MB}
		if got := s.resizedLimit(tt.capacity*MB, tt.held*MB, space) / MB; got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
