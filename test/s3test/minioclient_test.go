package s3test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// shellWithMC returns a function that runs a script in a folder of its own. There mc has an alias
// for a server.
func shellWithMC(t *testing.T, alias string, tg target,
	env ...string) func(string) (string, error) {
	dir := t.TempDir()
	testkit.Must(t, os.Symlink(programOfMinIO(t, "mc"), filepath.Join(dir, "mc")))
	testkit.Must(t, os.Symlink(itest.Underlay(t), filepath.Join(dir, "underlay")))
	env = append(env, "HOME="+dir, "PATH="+dir+":"+os.Getenv("PATH"))
	shell := func(script string) (string, error) {
		return run(t, env, "bash", "-euo", "pipefail", "-c", "cd; "+script)
	}
	must(shell(fmt.Sprintf("mc alias set %s %s %s '%s'", alias, tg.url, tg.key.ID, tg.key.Secret)))(t)
	return shell
}

func useMC(t *testing.T, ours target) {
	shell := shellWithMC(t, "u", ours, "MC_REGION=main")
	for _, step := range []struct{ script, want string }{
		{"mc mb --with-lock --region main u/client", "created successfully"},
		{"echo text > f; mc cp --attr Owner=Ann --tags k=v f u/client/f; mc stat u/client/f", ": Ann"},
		{"mc --debug cp f u/client/chunks 2>&1 | grep -A9 /main/s3/", "STREAMING-AWS4"},
		{"mc cp u/client/f u/client/g; mc cat u/client/g", "text"},
		{"head -c 6000000 /dev/zero | mc pipe --part-size 5MiB u/client/big; mc du u/client", "5.7MiB"},
		{"mc tag set u/client a=b; mc tag list u/client", "a    : b"},
		{"mc retention set governance 1d u/client/f; mc retention info u/client/f", "GOVERNANCE"},
		{"mc retention clear u/client/f", "successfully"},
		{"mc legalhold set u/client/g; mc legalhold info u/client/g", "ON"},
		{"mc rm u/client/f; mc undo u/client/f; mc cat u/client/f", "text"},
		{"mc event ls u/client; ! mc replicate ls u/client", "not set"},
		{"mc watch u/client", "not supported"},
		{"! mc admin user ls u", "admin API is not supported"},
	} {
		contains(t, must(shell(step.script))(t), step.want)
	}
}

// followManual runs the commands of the page "From MinIO".
func followManual(t *testing.T, c *cluster, model target) {
	const accessKey, secret = "application", "secret of the application"
	shell := shellWithMC(t, "old", model, "UNDERLAY_API="+c.Peers[0].API, "ACCESS_KEY="+accessKey,
		"SECRET="+secret)
	must(shell(`mc mb old/photos; echo one > f
		for key in open/kept changed removed; do mc cp --attr Owner=Ann --tags k=v f old/photos/$key; done
		mc anonymous set download old/photos/open; mc ilm rule add --expire-days 9 old/photos`))(t)
	page := string(must(os.ReadFile("../../docs/operate/from-minio.md"))(t))
	blocks := regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(page, -1)
	for _, block := range blocks {
		if strings.Contains(block, "--remove") { // an application has written meanwhile
			must(shell("echo two | mc pipe old/photos/changed; mc rm old/photos/removed"))(t)
		}
		must(shell(block))(t)
	}
	var application user
	application.key.ID, application.key.Secret = accessKey, secret
	ask := func(line string) string { return c.request(t, application, line, "") }
	same(t, "the changed object", ask("GET /photos/changed"), "200 two\n")
	contains(t, ask("GET /photos/removed"), "NoSuchKey")
	contains(t, ask("GET /photos/open/kept?tagging"), "<Key>k</Key>")
	same(t, "an open object", c.request(t, user{}, "GET /photos/open/kept", ""), "200 one\n")
	contains(t, c.request(t, user{}, "GET /photos/changed", ""), "AccessDenied")
	contains(t, must(shell("mc stat new/photos/open/kept"))(t), ": Ann", "Expiration", "SSE-S3")
}
