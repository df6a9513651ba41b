package deploy

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

// instructions returns the arguments of all instructions with this name in the Dockerfile.
func instructions(t *testing.T, name string) (found []string) {
	t.Helper()
	content := testkit.ReadFile(t, filepath.Join(root, "deploy/container/Dockerfile"))
	whole := strings.ReplaceAll(string(content), "\\\n", "")
	for _, match := range regexp.MustCompile(`(?m)^`+name+` (.*)$`).FindAllStringSubmatch(whole, -1) {
		found = append(found, match[1])
	}
	if len(found) == 0 {
		t.Fatalf("the Dockerfile has no %s", name)
	}
	return found
}

// TestDockerfile checks that the image is built with the module's Go release, exposes the default
// ports, uses the gateway's health check, and does not run as root.
func TestDockerfile(t *testing.T) {
	module := testkit.ReadFile(t, filepath.Join(root, "go.mod"))
	release := regexp.MustCompile(`(?m)^toolchain go(\S+)`).FindSubmatch(module)
	if from := instructions(t, "FROM"); release == nil ||
		!strings.HasPrefix(from[0], "golang:"+string(release[1])+"-") || len(from) != 2 {
		t.Errorf("got base images %q, want two, the first one golang:%s", from, release)
	}
	conf := config.Default(os.LookupEnv)
	open := strings.Fields(instructions(t, "EXPOSE")[0])
	for _, addr := range []string{conf.Gateway.Listen, conf.API.Listen, conf.Cluster.Listen, ":4001"} {
		if _, port, err := net.SplitHostPort(addr); err != nil || !slices.Contains(open, port) {
			t.Errorf("got exposed ports %q, want also that of %s: %v", open, addr, err)
		}
	}
	_, gateway, _ := net.SplitHostPort(conf.Gateway.Listen)
	if health := instructions(t, "HEALTHCHECK")[0]; !strings.Contains(health, "127.0.0.1:"+gateway+
		"/healthz") {
		t.Errorf("got health check %s, want /healthz of the gateway", health)
	}
	// The volumes of earlier images belong to these numbers.
	if user := instructions(t, "USER"); !slices.Equal(user, []string{"999:999"}) {
		t.Errorf("got users %q, want only 999:999", user)
	}
}

// TestSecretsAreIgnored checks that the secrets beside the compose file reach neither a commit nor
// a build.
func TestSecretsAreIgnored(t *testing.T) {
	for _, file := range []string{"deploy/container/secret", "deploy/container/admin-token"} {
		run(t, "git", "check-ignore", file)
		run(t, "grep", "-x", "/"+file, ".dockerignore")
	}
}

// TestGoVersion checks that the Makefile, the workflow and the manual name the toolchain of go.mod.
func TestGoVersion(t *testing.T) {
	const pattern = `(^toolchain go|GOTOOLCHAIN := go|GOTOOLCHAIN=go|golang:)[0-9.]+`
	found := run(t, "grep", "-ohE", pattern, "go.mod",
		"Makefile", ".github/workflows/linux.yml", "docs/operate/install.md")
	versions := regexp.MustCompile(`[0-9.]+`).FindAllString(found, -1)
	if len(versions) != 4 || len(slices.Compact(versions)) != 1 {
		t.Errorf("got\n%swant one version in all four files", found)
	}
}

// Fedora's Go does not verify downloads, and so refuses to switch to another toolchain.
func TestMakeWithoutChecksumDatabase(t *testing.T) {
	version := run(t, "env", "GOSUMDB=off", "GOTOOLCHAIN=local", "make", "-s", "--eval",
		"probe:\n\t@go env GOSUMDB GOVERSION", "probe")
	if !strings.Contains(version, "sum.golang.org\ngo1") {
		t.Errorf("make runs Go with %q", version)
	}
}

// TestCompose checks that the compose files use existing settings, and that Compose accepts ours.
// test/dockertest runs their services.
func TestCompose(t *testing.T) {
	known := make(map[string]bool)
	for _, s := range config.Settings() {
		known[s.Env] = true
	}
	for _, file := range []string{"container/compose.yaml", "container/ipfs.yaml",
		"umbrel/underlay/docker-compose.yml"} {
		content, err := os.ReadFile(filepath.Join(root, "deploy", file))
		if err := errors.Join(err, yaml.Unmarshal(content, new(any))); err != nil {
			t.Fatal(err)
		}
		for _, variable := range regexp.MustCompile(`UNDERLAY_\w+`).FindAllString(string(content), -1) {
			if !known[variable] {
				t.Errorf("%s: %s is not a setting", file, variable)
			}
		}
	}
	services := run(t, tool(t, "docker-compose", "see docs.docker.com/compose/install"), "-f",
		"deploy/container/compose.yaml", "config", "peer1", "peer2", "peer3")
	if strings.Count(services, "\n    restart: unless-stopped") != 3 {
		t.Errorf("want three peers that start again after a reboot, got\n%s", services)
	}
	if strings.Contains(services, "pull_policy: build") {
		t.Error("each start builds the image again, and may so restart all peers at once")
	}
}

// TestComposeInclude gives Compose the files of the manual's application, which includes ipfs.yaml.
// test/dockertest runs its services.
func TestComposeInclude(t *testing.T) {
	files := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(
		source(t, "docs/operate/from-kubo-container.md"), -1)
	_, services, _ := strings.Cut(files[1][1], "services:")
	// Projects that include only these two files must keep working.
	const plain = "include: [{path: [underlay/deploy/container/ipfs.yaml, ipfs-settings.yaml]}]\n" +
		"volumes: {kubo-data: {}}"
	for _, c := range []struct{ compose, settings, kubo string }{
		{files[0][1], files[1][1], ""},
		{files[0][1], files[3][1] + "services:" + services, ""},
		{files[0][1], strings.Replace(files[1][1], "kubo-data", "./data", 1), "data"},
		{plain, files[1][1], ""},
	} {
		dir := testkit.TempTree(t, map[string]string{"compose.yaml": c.compose,
			"ipfs-settings.yaml": c.settings, ".env": "IPFS_SWARM_KEY=key\n"})
		want := "kubo-data"
		if c.kubo != "" {
			want = filepath.Join(dir, c.kubo)
		}
		checkInclude(t, dir, want)
	}
}

// checkInclude checks the services of the application in dir, and the source of kubo's files.
func checkInclude(t *testing.T, dir, kubo string) {
	repository, err := filepath.Abs(root)
	testkit.Must(t, errors.Join(err, os.Symlink(repository, filepath.Join(dir, "underlay"))))
	var project struct {
		Services map[string]struct {
			Build       struct{ Context, Dockerfile string }
			PullPolicy  string `yaml:"pull_policy"`
			Ports       []any
			Environment map[string]string
			Volumes     []struct{ Source string }
		}
	}
	decode(t, []byte(run(t, tool(t, "docker-compose", "see docs.docker.com/compose/install"),
		"--project-directory", dir, "config")), &project)
	for name, s := range project.Services {
		if len(s.Ports) > 0 {
			t.Errorf("%s publishes %v, although the API needs no token", name, s.Ports)
		}
		if s.PullPolicy == "build" {
			t.Errorf("each start builds %s again, and may so restart all peers at once", name)
		}
	}
	build := project.Services["ipfs-secret"].Build
	testkit.ReadFile(t, filepath.Join(build.Context, build.Dockerfile))
	if volumes := project.Services["ipfs-peer1"].Volumes; volumes[len(volumes)-1].Source != kubo {
		t.Errorf("got the volumes %v, want kubo's files from %s", volumes, kubo)
	}
	for _, name := range []string{"ipfs-peer1", "ipfs-peer2", "ipfs-peer3"} {
		env := project.Services[name].Environment
		env["UNDERLAY_DATA_DIR"] = "/var/lib/underlay" // from the image
		c, err := config.Load(config.LoadOptions{
			Getenv: func(name string) (string, bool) { return env[name], env[name] != "" }})
		if err != nil || c.Name != name || c.PublicNetwork || env["IPFS_SWARM_KEY"] != "key" {
			t.Errorf("%s: got %v, %v, want its name, the application's settings and kubo's key", name,
				env, err)
		}
	}
	run(t, tool(t, "haproxy", "apt-get install haproxy"), "-c", "-q", "-f",
		project.Services["ipfs"].Volumes[0].Source)
}

// The package and the image open the gateway to the network. A volunteer must still fetch nothing
// for visitors, and need no other peer, no secret and no token.
func TestVolunteerInPackageAndImage(t *testing.T) {
	packaged := string(testkit.ReadFile(t, filepath.Join(root, "deploy/package/underlay.yaml")))
	env := imageVariables(t)
	env["UNDERLAY_MIRROR_SOURCE"] = "a.test"
	for name, sources := range map[string]config.LoadOptions{
		"package": {File: testkit.TempFile(t, "underlay.yaml",
			packaged+"mirror.source: a.test\nstorage.max: 200GB\n")},
		"image": {Getenv: func(name string) (string, bool) { return env[name], env[name] != "" }},
	} {
		c, err := config.Load(sources)
		if err != nil || !c.Gateway.PinnedOnly || len(c.Cluster.Peers) > 0 ||
			c.Cluster.SecretFile != "" || !strings.HasPrefix(c.API.Listen, "127.0.0.1:") {
			t.Errorf("%s: got %+v, %v", name, c, err)
		}
	}
}
