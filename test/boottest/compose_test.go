package boottest

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// service is the part of a compose file's service that the tests apply.
type service struct {
	User                string
	Entrypoint, Volumes []string
	Environment         map[string]string
	Healthcheck         struct{ Test []string }
}

// project runs the services of a compose file with systemd-nspawn, which needs no Docker. Their
// image has the program, and the user and the environment of the Dockerfile.
type project struct {
	t          *testing.T
	Services   map[string]service
	dir        string // has the volumes
	dockerfile string
	numbers    map[string]int // of the services' current addresses
}

// container is a running service.
type container struct {
	*instance
	as []string // the start of a command line, which sets the user and the environment
}

func openProject(t *testing.T, file string, variables map[string]string) *project {
	t.Helper()
	need(t)
	p := &project{t: t, dir: t.TempDir(), numbers: make(map[string]int)}
	compose := testkit.ReadFile(t, filepath.Join(root, file))
	dockerfile := testkit.ReadFile(t, filepath.Join(root, "deploy/container/Dockerfile"))
	p.dockerfile, variables["$"] = string(dockerfile), "$"
	expanded := os.Expand(string(compose), func(name string) string { return variables[name] })
	if err := yaml.Unmarshal([]byte(expanded), p); err != nil {
		t.Fatal(err)
	}
	for n, name := range slices.Sorted(maps.Keys(p.Services)) {
		p.numbers[name] = n + 1
	}
	return p
}

// instruction returns the rest of a line of the Dockerfile.
func (p *project) instruction(start string) string {
	return regexp.MustCompile(`(?m)^ *` + start + ` (.*)$`).FindStringSubmatch(p.dockerfile)[1]
}

// start starts a service. Its name resolves in all containers.
func (p *project) start(name string) container {
	p.t.Helper()
	s, number := p.Services[name], p.numbers[name]
	c := container{instance: newInstance(p.t, number, "none", nil, "", os.Getenv(imageVar))}
	c.id, c.addr = name, fmt.Sprint("10.77.1.", number)
	build := "useradd " + p.instruction("&& useradd") + "\necho 127.0.0.1 localhost >/etc/hosts"
	for other, n := range p.numbers {
		build += fmt.Sprintf("\necho 10.77.1.%d %s >>/etc/hosts", n, other)
	}
	c.must("cp", filepath.Join(root, "bin/linux/underlay"), filepath.Join(c.root, "usr/bin"))
	c.must("chroot", c.root, "sh", "-ec", build)

	user, group, _ := strings.Cut(cmp.Or(s.User, p.instruction("USER")), ":")
	c.as = slices.Concat([]string{"setpriv", "--reuid", user, "--regid", cmp.Or(group, user),
		"--clear-groups", "env", "-i", "PATH=/usr/bin", "UNDERLAY_PUBLIC_NETWORK=false"},
		strings.Fields(p.instruction("ENV")))
	for variable, value := range s.Environment {
		c.as = append(c.as, variable+"="+value)
	}
	if s.Entrypoint == nil {
		c.check(yaml.Unmarshal([]byte(strings.Replace(p.instruction("ENTRYPOINT")+p.instruction("CMD"),
			"][", ",", 1)), &s.Entrypoint))
	}
	c.check(c.plugIn())
	c.spawn(slices.Concat(p.mounts(c, s.Volumes), c.as, s.Entrypoint)...)
	return c
}

// mounts returns the flags for a service's volumes. A new volume gets the owner of its directory in
// the image, as in Docker.
func (p *project) mounts(c container, volumes []string) (flags []string) {
	for _, volume := range volumes {
		parts := strings.Split(volume, ":")
		source, inImage := filepath.Join(p.dir, parts[0]), filepath.Join(c.root, parts[1])
		if _, err := os.Stat(inImage); os.Mkdir(source, 0o755) == nil && err == nil {
			c.must("chown", "--reference", inImage, source)
		}
		flag := "--bind="
		if parts[len(parts)-1] == "ro" {
			flag = "--bind-ro="
		}
		flags = append(flags, flag+source+":"+parts[1])
	}
	return flags
}

func (c container) must(name string, args ...string) {
	c.t.Helper()
	_, err := command(name, args...)
	c.check(err)
}

// exec repeats a command in the container until it succeeds, and returns its output.
func (c container) exec(args ...string) (out string) {
	c.t.Helper()
	itest.Eventually(c.t, waitTimeout, func() (err error) {
		out, err = c.run(slices.Concat(c.as, args)...)
		return err
	})
	return strings.TrimSpace(out)
}

// serves checks from outside that the API needs the token, and that a gateway serves an added file.
func (c container) serves(token, gateway string) {
	c.t.Helper()
	curl := func(args ...string) string {
		out, _ := exec.Command("curl", append([]string{"-sSL", "--noproxy", "*"}, args...)...).Output()
		return string(out)
	}
	if got := curl("-w", "%{http_code}", c.api("/pins")); !strings.HasSuffix(got,
		fmt.Sprint(http.StatusUnauthorized)) {
		c.t.Errorf("request without the token: got %s, want 401", got)
	}
	if got := curl("-f", "-u", ":"+token, "-H", "Host: home.local", c.api("/ui/")); got == "" {
		c.t.Error("the console does not open with the token")
	}
	added := curl("-H", "Authorization: Bearer "+token, "-F", "file=hello", c.api("/api/v0/add"))
	cid := regexp.MustCompile(`Qm\w+`).FindString(added)
	if got := curl("http://" + gateway + "/ipfs/" + cid); got != "hello" {
		c.t.Errorf("added %s, and got %q from the gateway", added, got)
	}
}

// TestCompose starts the peers of deploy/container, with a given secret and a generated token.
func TestCompose(t *testing.T) {
	p := openProject(t, "deploy/container/compose.yaml", map[string]string{})
	secret := strings.Repeat("5e", 32)
	testkit.WriteFile(t, filepath.Join(p.dir, "secret"), secret)
	p.start("secrets").await(waitTimeout)
	peers := []container{p.start("peer1"), p.start("peer2"), p.start("peer3")}
	for _, c := range peers {
		c.exec(p.Services[c.id].Healthcheck.Test[1:]...)
	}
	if got := peers[0].exec("underlay", "peers", "ls", "--quiet"); len(strings.Fields(got)) != 3 {
		t.Errorf("got the members %q, want three", got)
	}
	if got := peers[0].exec("cat", "/run/secrets/secret"); got != secret {
		t.Errorf("got the secret %s, want the given one", got)
	}
	token := peers[0].exec("cat", "/run/secrets/admin-token")
	peers[1].serves(token, peers[2].addr+":8080")

	p.start("secrets").await(waitTimeout) // as at each `docker compose up`
	if again := peers[0].exec("cat", "/run/secrets/admin-token"); again != token {
		t.Error("a second start has changed the token")
	}
}

// TestUmbrel starts the peer of deploy/umbrel on the app's files, which belong to the user 1000.
func TestUmbrel(t *testing.T) {
	password := strings.Repeat("7a", 32)
	p := openProject(t, "deploy/umbrel/underlay/docker-compose.yml",
		map[string]string{"APP_PASSWORD": password, "APP_DATA_DIR": "."})
	if _, err := command("sh", "-ec", `cp -r "$0"/deploy/umbrel/underlay/data "$1"
		chown -R 1000:1000 "$1"/data`, root, p.dir); err != nil {
		t.Fatal(err)
	}
	c := p.start("peer")
	c.exec(p.Services["peer"].Healthcheck.Test[1:]...)
	c.serves(password, c.addr+":8480")
}
