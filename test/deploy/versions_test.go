package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// buildsScript builds packages with the real scripts and packer, from the oldest to the newest
// source. It copies each pair to out/N.deb and out/N.rpm. The compiler and the program are fakes.
// The copy fails if the manual's pattern matches more than one build.
const buildsScript = `
mkdir -p out tools clone/docs
printf '#!/bin/sh\n[ "$2" = GOOS ] && echo linux || echo amd64\n' >tools/go
printf '#!/bin/sh\necho "$REPORTS"\n' >tools/underlay
chmod +x tools/*
export PATH=$PWD/tools:$PATH top=$PWD n=0
build() {
	mkdir -p bin; ln -sf "$top/tools/underlay" "$SOURCE/bin/nfpm" bin/
	REPORTS=$1 deploy/package/package.sh bin
	cp bin/underlay_*_amd64.deb "$top/out/$n.deb"
	cp bin/underlay_*_amd64.rpm "$top/out/$n.rpm"
	n=$((n + 1))
}
commit() { GIT_COMMITTER_DATE=$1 git commit -q --allow-empty -m next; }
named() { echo "0.8.0-dev.$(git rev-parse --short=10 HEAD)"; }

cd clone
cp -R "$SOURCE"/{deploy,.gitattributes} .
touch CHANGELOG.md LICENSE-MIT LICENSE-APACHE docs/start.md
echo bin >.gitignore
git init -q; git add .
commit 2020-01-01T23:00:00+0900; build "$(named)"
for _ in 1 2 3; do commit 2020-01-01T15:00:00+0000; build "$(named)"; done
echo changed >docs/start.md; build "$(named)"; git checkout -q .
[ "$(ls bin/earlier | wc -l)" -eq 8 ]

commit 2020-01-02T00:00:00+0000; git clone -q --depth 1 "file://$PWD" ../shallow
cd ../shallow; build "$(named)"; cd ../clone
commit 2020-01-03T00:00:00+0000; git archive --prefix=archive/ HEAD | tar -x -C ..
cd ../archive; build 0.8.0-dev; cd ../clone
commit 2020-01-04T00:00:00+0000; build 0.8.0-dev
mkdir ../copy; cp -R [CLd]* ../copy; cd ../copy; build 0.8.0-dev; cd ../clone
for version in 0.8.0-rc.1 0.8.0 0.8.1 0.9.0-dev.0123456789; do build $version; done
`

// TestVersionsSort checks that apt and dnf take each build for an upgrade of the one before it.
func TestVersionsSort(t *testing.T) {
	builtPackage(t, "deb")
	tool(t, "git", "apt-get install git")
	source, err := filepath.Abs(root)
	testkit.Must(t, err)
	cmd := exec.CommandContext(t.Context(), "bash", "-ec", buildsScript)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "SOURCE=" + source, "HOME=" + cmd.Dir,
		"EMAIL=a@example.org", "GIT_AUTHOR_NAME=a", "GIT_COMMITTER_NAME=a"}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the packages: %v\n%s", err, out)
	}
	builds := []string{"a commit", "a later commit", "a commit of the same second",
		"a third commit of that second", "uncommitted changes", "a shallow clone", "a source archive",
		"a program without its commit", "sources without their commit", "a candidate", "the release",
		"a patch release", "a commit after the release"}

	// check starts from the versions of packages that had only their release's number.
	check := func(t *testing.T, installed []string, read func(file string) string,
		precedes func(a, b string) bool) {
		for i, name := range builds {
			version := strings.TrimSpace(read(filepath.Join(cmd.Dir, "out", fmt.Sprint(i))))
			for _, earlier := range installed {
				if !precedes(earlier, version) {
					t.Errorf("%s: got the version %s, want one after %s", name, version, earlier)
				}
			}
			installed = []string{version}
		}
	}
	t.Run("dpkg", func(t *testing.T) {
		dpkg := tool(t, "dpkg", "it comes with Debian")
		check(t, []string{"0.7.0", "0.8.0"}, func(file string) string {
			return run(t, dpkg, "--field", file+".deb", "Version")
		}, func(a, b string) bool {
			return exec.CommandContext(t.Context(), dpkg, "--compare-versions", a, "lt", b).Run() == nil
		})
	})
	t.Run("rpm", func(t *testing.T) {
		rpm := tool(t, "rpm", "apt-get install rpm")
		check(t, []string{"0.7.0-1", "0.8.0-1"}, func(file string) string {
			return run(t, rpm, "-qp", "--queryformat", "%{EVR}", file+".rpm")
		}, func(a, b string) bool {
			return run(t, rpm, "--eval", fmt.Sprintf(`%%[v"%s" < v"%s"]`, a, b)) == "1\n"
		})
	})
}
