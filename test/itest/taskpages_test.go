package itest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

// The commands of the task pages work in their order, and print the shown output. The pages that
// need several hosts are in TestGrowPage, TestComeBackPage, test/boottest and test/kubetest.
func TestTaskPages(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("task", 8)
	c := startWithEnv(t, []string{"UNDERLAY_API_ADMIN_TOKEN=" + token,
		"UNDERLAY_GATEWAY_DNS_SERVER=" + testkit.FreeAddr(t),
		"UNDERLAY_GATEWAY_PUBLIC_URL=http://gateway.example.org:8080",
		"UNDERLAY_GATEWAY_SITES_DOMAIN=sites.example.org"})
	c.As(token)
	for _, page := range []struct{ name, tool, prepare string }{
		{"use/pin", "curl", "ipfs init"},
		{"use/website", "curl", ""},
		{"use/s3-backups", "restic", "mkdir documents; echo Dear >documents/letter"},
		{"operate/move", "bash", "ipfs init; echo old | ipfs add"},
		{"use/mirror", "bash", "ARCHIVE=$(echo scan | underlay add --quiet -)"},
		{"use/publish-pins", "bash", ""},
	} {
		t.Run(page.name, func(t *testing.T) {
			if _, err := exec.LookPath(page.tool); err != nil {
				t.Skipf("%s is not installed", page.tool)
			}
			home := testkit.RealTempDir(t)
			env := []string{"HOME=" + home, "UNDERLAY_API=" + c.Peers[0].API, "UNDERLAY_TOKEN=" + token,
				"PATH=" + filepath.Dir(Underlay(t)) + ":" + os.Getenv("PATH"), "KUBO=" + Kubo(t)}
			local := strings.NewReplacer("http://10.0.0.1:9095", c.Peers[0].API,
				"http://10.0.0.2:8080", c.Peers[1].Gateway, "/home/ann", home, "/mnt", home,
				"archive.example.org", "$ARCHIVE")
			followStep(t, home, env, docs.Step{Block: page.prepare})
			for _, step := range docs.ReadPage(t, "docs/"+page.name+".md").Steps() {
				if strings.Contains(step.Block, "ipfs get --output") {
					break // testPublishPins runs the rest
				}
				if !settingsBlock.MatchString(step.Block) {
					step.Block, step.Output = local.Replace(step.Block), local.Replace(step.Output)
					followStep(t, home, env, step)
				}
			}
		})
	}
}

// settingsBlock matches the settings of a peer, in a file or as flags, and those of systemd.
var settingsBlock = regexp.MustCompile(`^(?:[\w.]+:|\[|underlay daemon )`)

// followStep runs a step in a shell that has the variables of the earlier steps in that directory.
// The step must fail if its output has a ✗, and succeed otherwise.
func followStep(t *testing.T, dir string, env []string, step docs.Step) {
	t.Helper()
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", `ipfs() { "$KUBO" "$@"; }
		set -a; touch variables; source ./variables; trap 'export -p >variables' EXIT`+"\n"+step.Block)
	cmd.Dir, cmd.Env = dir, env
	out, err := cmd.CombinedOutput()
	if (err != nil) != strings.Contains(step.Output, "✗") || !step.Matches(string(out)) {
		t.Errorf("%s\nends with %v, and prints\n%s\nThe page shows\n%s", step.Block, err, out,
			step.Output)
	}
}
