package sitescli

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/underlay/underlay/cli"
)

// projectOf returns a name for the source project of a folder, or "". The name comes from
// package.json or Git, so all checkouts agree. unnamed means that --name was not given; the parent
// of a build folder such as dist then serves as a fallback.
func projectOf(ctx context.Context, folder string, unnamed bool) string {
	folder, err := filepath.Abs(folder)
	if err != nil {
		return ""
	}
	name := packageName(folder)
	if name == "" {
		name = repositoryPath(ctx, folder)
	}
	outputs := []string{"dist", "build", "public", "out", "output", "site", "_site", "html", "www"}
	if name == "" && unnamed && slices.Contains(outputs, filepath.Base(folder)) {
		name = filepath.Base(filepath.Dir(folder))
	}
	return fmt.Sprintf("%.60s", cli.Printable(name))
}

// packageName returns the name in the nearest package.json, up to three folders above a folder.
func packageName(folder string) string {
	for range 4 {
		var manifest struct {
			Name string `json:"Name"`
		}
		text, err := os.ReadFile(filepath.Join(folder, "package.json"))
		if err == nil && json.Unmarshal(text, &manifest) == nil && manifest.Name != "" {
			return manifest.Name
		}
		if _, err := os.Stat(filepath.Join(folder, ".git")); err == nil {
			break
		}
		folder = filepath.Dir(folder)
	}
	return ""
}

// repositoryPath returns REPOSITORY/PATH for a folder in a Git checkout. It takes only the last
// component of the remote's URL, because the rest differs between checkouts and may contain a
// password.
func repositoryPath(ctx context.Context, folder string) string {
	git := func(args ...string) string {
		command := exec.CommandContext(ctx, "git", args...)
		command.Dir = folder
		out, _ := command.Output() // the output is empty if Git or the repository is missing
		return strings.TrimRight(string(out), "/\r\n")
	}
	remote, _, _ := strings.Cut(git("config", "--get", "remote.origin.url"), "?")
	if remote == "" {
		return ""
	}
	name := remote[strings.LastIndexAny(remote, `/\:@`)+1:]
	return path.Join(strings.TrimSuffix(name, ".git"), git("rev-parse", "--show-prefix"))
}
