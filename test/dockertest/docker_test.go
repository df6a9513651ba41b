package dockertest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/shelltest"
	"github.com/underlay/underlay/test/testkit"
)

// operator has a clone of this repository, with the changes of the working tree.
type operator struct {
	shelltest.Shell
	clone string
}

// TestDocker runs its parts in turn, because they share the engine and the ports. Each builds the
// image if it is missing, so each also runs alone.
func TestDocker(t *testing.T) {
	if os.Getenv("DOCKERTEST_DISK") == "" {
		t.Skip("this test needs its own Docker: run make test-docker")
	}
	clone := filepath.Join(t.TempDir(), "underlay")
	shelltest.New(t, "../..").Run(fmt.Sprintf(`mkdir %[1]s
		git ls-files -z --cached --others --exclude-standard |
			tar -c --null --ignore-failed-read --files-from - | tar -x -C %[1]s
		cd %[1]s
		git init
		git config user.name operator
		git config user.email operator@example.org
		git add .
		git commit --quiet --message first`, clone))
	for _, part := range []struct {
		name string
		run  func(operator)
	}{
		{"one container", oneContainer}, {"files of root", filesOfRoot}, {"umbrel", umbrel},
		{"three peers", threePeers}, {"own secrets", ownSecrets},
		{"replace kubo", replaceKubo}, {"late adoption", lateAdoption}, {"swarm key", swarmKey},
	} {
		t.Run(part.name, func(t *testing.T) {
			o := operator{shelltest.New(t, clone), clone}
			o.Limit = 15 * time.Minute // for a build on an overloaded machine
			t.Cleanup(o.removeContainers)
			part.run(o)
		})
	}
}

// removeContainers leaves only the images. It logs the containers' output after a failure.
func (o operator) removeContainers() {
	if o.T.Failed() {
		o.T.Log(o.Try(`docker ps --all
			for id in $(docker ps --all --quiet); do echo "== $id"; docker logs --tail 20 $id 2>&1; done`))
	}
	o.Run(`docker ps --all --quiet | xargs -r docker rm --force
		docker volume ls --quiet | xargs -r docker volume rm
		docker network prune --force`)
}

func (o operator) readme() *docs.Page { return docs.ReadPage(o.T, "README.md") }

// line returns the line of a page's block that contains a text.
func line(page *docs.Page, text string) string {
	for command := range strings.Lines(page.Take(text)) {
		if strings.Contains(command, text) {
			return strings.TrimSpace(command)
		}
	}
	return "" // Take has failed the test
}

// build builds the image, unless it exists.
func (o operator) build() {
	o.Run("docker image inspect underlay || (cd " + o.clone + " && " +
		line(o.readme(), "docker build") + ")")
}

// removeImage makes the engine lack the image. It keeps the layers, so the next build is quick.
func (o operator) removeImage() { o.Run("docker rmi --force --no-prune underlay") }

// pull gives the clone a new commit, and returns its ID. The program's version contains that.
func (o operator) pull() string {
	return o.Run("cd " + o.clone + `
		git commit --quiet --allow-empty --message next
		git rev-parse --short=7 HEAD`)
}

// serves checks that an API needs a token, and that a gateway returns a file that was added there.
func (o operator) serves(api, token, gateway string) {
	o.T.Helper()
	o.Fails("curl -fsS "+api+"/pins", "401")
	o.Run("curl -fsSL -u :" + token + " -H 'Host: home.local' " + api + "/ui/")
	o.Prints(fmt.Sprintf(`cid=$(curl -fsS -u :%s -F file=hello %s/api/v0/add | jq -r .Hash)
		curl -fsS %s/ipfs/$cid`, token, api, gateway), "hello")
}

// oneContainer follows the README. The data outlives the container.
func oneContainer(o operator) {
	o.build()
	const id = "$(docker ps --quiet)"
	start := func() (stop func()) {
		stop = o.Background(line(o.readme(), "docker run"))
		o.Await("curl -fsS 127.0.0.1:9095/readyz && echo ready", "ready")
		return stop
	}
	defer start()()
	cid := o.Run("curl -fsS -F file=hello 127.0.0.1:9095/api/v0/add | jq -r .Hash")
	o.Await("docker inspect --format '{{.State.Health.Status}}.' "+id+" | grep -v un", "healthy")
	o.Prints("docker wait $(docker stop --time 60 "+id+")", "0")
	defer start()()
	o.Prints("curl -fsS 127.0.0.1:8080/ipfs/"+cid, "hello")
	o.checkIsolation(o.Run("docker inspect --format '{{.State.Pid}}' " + id))
}

// checkIsolation checks that a container's process has this test's limits, and no way out.
func (o operator) checkIsolation(pid string) {
	o.Fails("ip route get 192.0.2.1", "unreachable")
	o.Run("grep -zx UNDERLAY_PUBLIC_NETWORK=false /proc/" + pid + "/environ")
	// With control groups of version 2, runc puts a relative name beside the caller's group.
	own := o.Run("sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup")
	if got := o.Run("sed -n 's/^[0-9]*:memory://p' /proc/" + pid + "/cgroup"); own != "" &&
		!strings.HasPrefix(got, filepath.Join(own, "underlay-docker-")) {
		o.T.Errorf("the container is in the control group %s, which is not below %s", got, own)
	}
}

// filesOfRoot mounts files that the image's user cannot use. Each error must name that user.
func filesOfRoot(o operator) {
	o.build()
	o.Dir = o.T.TempDir()
	o.Run(`mkdir -m 755 open
		mkdir -m 700 closed
		install -m 600 /dev/null file
		install -d -o 999 -g 999 used
		install -d -m 700 used/cluster`)
	for _, flags := range []string{
		"-v $PWD/open:/var/lib/underlay",
		"-v $PWD/closed:/var/lib/underlay",
		"-v $PWD/used:/var/lib/underlay",
		"-v $PWD/open:/data -e UNDERLAY_DATA_DIR=/data/peer",
		"-v $PWD/file:/file -e UNDERLAY_CLUSTER_SECRET_FILE=/file",
		"-v $PWD/file:/file -e UNDERLAY_API_ADMIN_TOKEN_FILE=/file",
		"-v $PWD/file:/file -e UNDERLAY_CONFIG=/file",
	} {
		o.Fails("docker run --rm "+flags+" underlay", "user 999 and group 999")
	}
}

// umbrel starts the peer of the Umbrel app on the app's files, which belong to the user 1000.
func umbrel(o operator) {
	o.build()
	o.Dir = o.T.TempDir()
	password := strings.Repeat("7a", 32)
	testkit.WriteFile(o.T, filepath.Join(o.Dir, ".env"), "APP_DATA_DIR=.\nAPP_PASSWORD="+password)
	// Umbrel completes its proxy. A published port takes its place here.
	testkit.WriteFile(o.T, filepath.Join(o.Dir, "docker-compose.override.yml"),
		"services: {app_proxy: {image: unused}, peer: {ports: ['9495:9095']}}")
	o.Run("cp -r " + o.clone + `/deploy/umbrel/underlay/* .
		chown -R 1000:1000 data
		docker tag underlay $(docker compose config --images peer)
		docker compose up --wait peer`)
	o.serves("127.0.0.1:9495", password, "127.0.0.1:8480")
}
