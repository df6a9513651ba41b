package dockertest

import (
	"strings"

	"github.com/underlay/underlay/test/docs"
)

// threePeers follows "In containers" of the page on installation, on an engine without the image.
func threePeers(o operator) {
	page := docs.ReadPage(o.T, "docs/operate/install.md")
	up := line(page, "up --wait")
	if inREADME := line(o.readme(), "docker compose"); inREADME != up {
		o.T.Errorf("the README has %q, and the manual %q", inREADME, up)
	}
	o.removeImage()
	o.Run(up)
	o.Dir += "/deploy/container"
	token := o.Run(line(page, "secrets/admin-token"))
	o.Await(line(page, "peer1 underlay status"), "peer3")
	o.serves("127.0.0.1:9195", token, "127.0.0.1:8280")

	// The link has the published port, and not the container's address.
	added := o.Run("echo linked | docker compose exec -T peer1 sh -c " +
		`'cat >/tmp/file && script -qec "underlay add /tmp/file" /dev/null'`)
	_, link, _ := strings.Cut(added, "Open it: ")
	if !strings.HasPrefix(link, "http://127.0.0.1:8080/ipfs/") {
		o.T.Fatalf("got %q, want a link to the published port", added)
	}
	o.Prints("curl -fsS "+strings.Fields(link)[0], "linked")

	// These peers have no balancer, so their client tries one after the other.
	c := &client{t: o.T, token: token, endpoints: []endpoint{{9095, 8080}, {9195, 8180}, {9295, 8280}}}
	o.update(c, page.Take("docker compose build"), "peer1 peer2 peer3")

	o.Run(line(page, "compose down") + "\ndocker compose up --wait")
	o.Prints(line(page, "secrets/admin-token"), token)
	c.readAll()
}

// update runs the commands of a rolling update under a client's load, after a new commit.
func (o operator) update(c *client, commands, peers string) {
	starts := "docker inspect --format '{{.State.StartedAt}}' $(docker compose ps -q " + peers + ")" +
		" | sort"
	upRestartsNothing := func() {
		o.T.Helper()
		before := o.Run(starts)
		o.Run("docker compose up --wait")
		o.Prints(starts, before)
	}
	commit := o.pull()
	upRestartsNothing()
	build, replace, _ := strings.Cut(commands, "\n")
	o.Run(build)
	c.during("the rolling update", func() { o.Run(replace) })
	for peer := range strings.FieldsSeq(peers) {
		if got := o.Run("docker compose exec " + peer + " underlay version"); !strings.Contains(got,
			commit) {
			o.T.Errorf("%s runs %s, want the commit %s", peer, got, commit)
		}
	}
	upRestartsNothing()
}

// ownSecrets puts both secrets beside the compose file, where only root can read them.
func ownSecrets(o operator) {
	o.Dir += "/deploy/container"
	secret, token := strings.Repeat("5e", 32), strings.Repeat("7a", 32)
	defer o.Run("rm -f secret admin-token")
	o.Run("umask 077; echo " + secret + " >secret; echo " + token + " >admin-token")
	o.Run("docker compose up --wait")
	o.Prints("docker compose exec peer2 cat /run/secrets/secret", secret)
	o.serves("127.0.0.1:9095", token, "127.0.0.1:8180")
}
