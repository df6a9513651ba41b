package sites

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// generator is a tool that builds websites. Its project in testdata has a home page with a link to
// /docs/deep. Their headings are green, and end with the word VERSION.
type generator struct {
	name   string
	npm    bool   // the tool is a package of npm, and not of Debian
	build  string // the command
	output string // the folder that it writes
	app    bool   // it has routes without files
	rare   bool   // it runs only with UNDERLAY_ALL_SITES
}

func generators() []generator {
	return []generator{
		{name: "hugo", build: "hugo --cleanDestinationDir", output: "public"},
		{name: "vite", build: "vite build", output: "dist", app: true, npm: true},
		{name: "astro", build: "astro build", output: "dist", npm: true, rare: true},
		{name: "next", build: "next build", output: "out", npm: true, rare: true},
		{name: "mkdocs", build: "mkdocs build", output: "site", rare: true},
	}
}

// project is a generator's project in a temporary directory.
type project struct {
	generator
	t       *testing.T
	dir     string
	program string
}

// install returns a project without its sources.
func (g generator) install(t *testing.T) project {
	if !g.npm {
		return project{g, t, t.TempDir(), testkit.Program(t, g.name, g.name)}
	}
	dir := testkit.NPMInstall(t, filepath.Join("testdata", g.name))
	return project{g, t, dir, filepath.Join(dir, "node_modules", ".bin", g.name)}
}

// make writes the sources of a version, and builds them.
func (p project) make(version string) {
	p.t.Helper()
	source := os.DirFS(filepath.Join("testdata", p.name, "source"))
	files := make(map[string][]byte)
	err := fs.WalkDir(source, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(source, path)
		files[path] = bytes.ReplaceAll(text, []byte("VERSION"), []byte(version))
		return err
	})
	if err != nil {
		p.t.Fatal(err)
	}
	testkit.WriteTree(p.t, p.dir, files)
	p.run(p.program, strings.Fields(p.build)[1:]...)
}

// run runs a program in the project's directory.
func (p project) run(program string, args ...string) (stdout, stderr string) {
	p.t.Helper()
	var out, notes strings.Builder
	cmd := exec.CommandContext(p.t.Context(), program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = p.dir, &out, &notes
	cmd.Env = append(os.Environ(), "ASTRO_TELEMETRY_DISABLED=1", "NEXT_TELEMETRY_DISABLED=1",
		"ASTRO_DISABLE_UPDATE_CHECK=true")
	if err := cmd.Run(); err != nil {
		p.t.Fatalf("%s %v: %v\n%s%s", program, args, err, &out, &notes)
	}
	return strings.TrimSpace(out.String()), notes.String()
}
