package dockertest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

const (
	kuboPage = "docs/operate/from-kubo-container.md"
	peers    = "ipfs-peer1 ipfs-peer2 ipfs-peer3"
	// publishedName prints the IPNS name under which the application has published last.
	publishedName = "docker compose exec app cat /tmp/name | jq -r .Name"
)

// application is a project that runs kubo, until it follows the page "Replace a kubo container".
type application struct {
	operator
	page   *docs.Page
	blocks []string // the page's YAML
	name   string   // its IPNS name with kubo
	cid    string   // of a file that kubo has pinned
}

// The blocks of YAML on the page.
const (
	composeBlock = iota
	settingsBlock
	networksBlock
	swarmKeyBlock
)

// newApplication returns an empty project beside the clone.
func newApplication(o operator) *application {
	o.build()
	a := &application{operator: o, page: docs.ReadPage(o.T, kuboPage)}
	a.Dir = filepath.Dir(o.clone)
	o.T.Cleanup(func() { a.Run("rm -rf *.yaml ipfs-data swarm.key") })
	text := string(testkit.ReadFile(o.T, "../../"+kuboPage))
	for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(text, -1) {
		a.blocks = append(a.blocks, block[1])
	}
	return a
}

func (a *application) write(name, text string) {
	testkit.WriteFile(a.T, filepath.Join(a.Dir, name), text)
}

// startWithKubo starts the project as it was before. The service of kubo has this volume, and both
// services have these networks.
func (a *application) startWithKubo(volume, networks string) {
	here := a.Shell
	here.Dir = "testdata"
	here.Run(`docker image inspect example/app && exit
		cp *.Dockerfile ../../../bin/ipfs ~
		docker build -t example/kubo -f ~/kubo.Dockerfile ~
		docker build -t example/app - <app.Dockerfile`)
	a.write("compose.yaml", fmt.Sprintf(`
services:
  ipfs: {image: example/kubo, volumes: ['%s:/data/ipfs'], networks: [%s]}
  app: {image: example/app, depends_on: {ipfs: {condition: service_healthy}}, networks: [%[2]s]}
volumes: {kubo-data: {}}
networks: {backend: {}}`, volume, networks))
	a.Run("docker compose up --wait")
	a.name = a.Run(publishedName)
	a.cid = a.Run("echo old | docker compose exec -T ipfs ipfs add --quieter")
}

// replaceKubo follows the page while the application runs. That is in a network of its own, kubo's
// files are in a folder, and the engine lacks the image.
func replaceKubo(o operator) {
	a := newApplication(o)
	a.Run("install -d -o 1000 -g 100 ipfs-data")
	a.startWithKubo("./ipfs-data", "backend")
	a.removeImage()
	a.write("compose.yaml", strings.Replace(a.blocks[composeBlock], "  app:\n",
		"  app:\n    networks: [backend]\n", 1)+"networks: {backend: {}}")
	a.write("ipfs-settings.yaml", strings.Replace(a.blocks[settingsBlock], "kubo-data", "./ipfs-data",
		1)+a.blocks[networksBlock])
	a.page.Skip("it has a part of its own", "swarm.key")
	update := a.page.Take("docker compose build")
	var output string
	for _, step := range a.page.Steps() {
		if step.Block != update && strings.HasPrefix(step.Block, "docker compose") {
			output += a.Run("exec 2>&1\n" + step.Block)
		}
	}
	if !strings.Contains(output, "you may delete it") || strings.Contains(output, "WARNING") {
		a.T.Errorf("the adoption is not clean:\n%s", output)
	}
	a.Run("rm -r ipfs-data/*")
	a.keepsItsName()
	a.Prints("docker compose exec app curl -fsS ipfs:8080/ipfs/"+a.cid, "old")

	c := &client{t: a.T, endpoints: []endpoint{{5001, 8080}}}
	a.update(c, update, peers)
	for peer := range strings.FieldsSeq(peers) {
		a.lose(c, peer)
	}
	c.readAll()
	a.keepsItsName()
}

// keepsItsName checks that the application publishes under kubo's name, and that this resolves.
func (a *application) keepsItsName() {
	a.T.Helper()
	a.Run("docker compose exec app rm /tmp/name")
	a.Await(publishedName, "k51")
	a.Prints(publishedName, a.name)
	a.Run("docker compose exec app curl -fsS ipfs:8080/ipns/" + a.name)
}

// lose kills a peer, and starts it again at another address.
func (a *application) lose(c *client, peer string) {
	id := "$(docker compose ps --quiet " + peer + ")"
	network := a.Run("docker inspect --format '{{.HostConfig.NetworkMode}}' " + id)
	a.Run("docker rm --force " + id)
	for range 4 { // enough for the balancer to try each peer
		testkit.Must(a.T, c.round())
	}
	a.Run("docker run --detach --entrypoint sleep --network " + network + " underlay infinity")
	a.Run("docker compose up --wait " + peer)
	a.Await("curl -fsS 127.0.0.1:5001/id | jq -r .peername", peer)
}

// lateAdoption starts the application before the adoption. Kubo's files are in a named volume.
func lateAdoption(o operator) {
	a := newApplication(o)
	a.startWithKubo("kubo-data", "default")
	a.write("compose.yaml", a.blocks[composeBlock])
	a.write("ipfs-settings.yaml", a.blocks[settingsBlock])
	a.Run("docker compose stop; docker compose up --wait")
	a.Run("docker compose exec app rm /tmp/name")
	a.Await(publishedName, "k51")

	adopt := line(a.page, "adopt /mnt")
	a.Fails(adopt, "user 999 and group 999")
	a.Run("docker compose exec --user root ipfs-peer1 chmod 700 /mnt/kubo")
	a.Fails(adopt, "user 999 and group 999")
	a.Run(line(a.page, "chown"))
	var got string
	for _, flags := range []string{" --dry-run", " --json 2>/dev/null", " --quiet", ""} {
		got = a.Run("exec 2>&1\n" + adopt + flags)
		if !strings.Contains(got, "ANOTHER IPNS NAME") || !strings.Contains(got, a.name) {
			a.T.Fatalf("%s%s does not warn that %s is left behind:\n%s", adopt, flags, a.name, got)
		}
	}
	// The warning's advice works.
	key := regexp.MustCompile(`with the key (self-\w+)`).FindStringSubmatch(got)[1]
	a.Prints("docker compose exec app curl -fsS -X POST 'ipfs:5001/api/v0/name/publish?"+
		"allow-offline=true&arg="+a.cid+"&key="+key+"' | jq -r .Name", a.name)
}

// swarmKey starts the peers in a private IPFS network. They refuse to start without its key.
func swarmKey(o operator) {
	a := newApplication(o)
	_, services, _ := strings.Cut(a.blocks[settingsBlock], "services:")
	a.write("compose.yaml", a.blocks[composeBlock])
	a.write("ipfs-settings.yaml", a.blocks[swarmKeyBlock]+"services:"+services)
	a.write("swarm.key", "/key/swarm/psk/1.0.0/\n/base16/\n"+strings.Repeat("5e", 32)+"\n")
	a.removeImage()
	a.Run(a.page.Take("swarm.key"))
	a.Run(a.page.Take("--remove-orphans"))
	a.Run("docker compose exec ipfs-peer3 curl -fsS -F file=hello ipfs:5001/api/v0/add")
}
