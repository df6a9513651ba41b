package config

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
)

func TestSetKeepsAllOtherLines(t *testing.T) {
	var want Config
	want.Cluster.Peers = []string{"a:1", "[::1]:2"}
	const list = "[a:1, '[::1]:2']"
	for name, c := range map[string]struct{ before, after string }{
		"empty":          {"", "\n# Why.\ncluster.peers: " + list + "\n"},
		"no last break":  {"name: x", "name: x\n\n# Why.\ncluster.peers: " + list + "\n"},
		"only a comment": {"# mine\n", "# mine\n\n# Why.\ncluster.peers: " + list + "\n"},
		"dotted": {"# mine\ncluster.peers: [b:1] # old\n\n\nname: x\n",
			"# mine\n# old\ncluster.peers: " + list + "\n\n\nname: x\n"},
		"comments within": {"cluster:\n  peers: # to do\n    # rack 1\n    - b:1 # slow\n",
			"cluster:\n  # to do\n  # rack 1\n  # slow\n  peers: " + list + "\n"},
		"a list of two lines": {"cluster.peers: [b:1, # slow\n  c:1]\n", "# slow\ncluster.peers: " + list + "\n"},
		"in a section": {"cluster:\n    # mine\n    peers: b:1\n    voters: 3\n",
			"cluster:\n    # mine\n    peers: " + list + "\n    voters: 3\n"},
		"beside its section": {"cluster:\n  voters: 3\n",
			"cluster:\n  voters: 3\n\n# Why.\ncluster.peers: " + list + "\n"},
		"without a value": {"cluster:\n  peers:\nname: x\n", "cluster:\n  peers: " + list + "\nname: x\n"},
		"a longer list": {"cluster:\n  peers:\n    - a:1 # rack 1\nname: x\n",
			"cluster:\n  peers:\n    - a:1 # rack 1\n    - '[::1]:2'\nname: x\n"},
		"another list": {"cluster:\n  peers:\n  - b:1\n  - c:1\nname: x\n",
			"cluster:\n  peers: " + list + "\nname: x\n"},
		"two on one line": {"cluster: {peers: [b:1], voters: 3}\n", ""},
		"JSON":            {`{"name": "x"}`, ""},
		"closed document": {"name: x\n...\n", ""},
	} {
		got, err := Document{"own.yaml", []byte(c.before)}.Set("cluster.peers", want, "Why.")
		switch text := strings.ReplaceAll(string(got.Text), "'a:1'", "a:1"); {
		case c.after == "" && (err == nil || text != c.before):
			t.Errorf("%s: want a refusal and the old text, got %v and:\n%s", name, err, text)
		case c.after != "" && (err != nil || text != c.after):
			t.Errorf("%s: got %v and:\n%s\nwant:\n%s", name, err, text, c.after)
		}
	}
}

// Each kind of value must survive, with the credentials that printing hides.
func TestSetWritesEverySetting(t *testing.T) {
	from, err := Document{"from.yaml", []byte(`
gateway.hosts: {a.example.org: subdomain, b.example.org: {kind: trustless, dnslink: false}}
gateway.denylists: ["https://user:word@lists.example.org/a"]
gateway.routing_api: false
access.oidc.groups: {staff: add pin}
backup.s3_secret: "yes"
ipfs: {Import: {CidVersion: 1}}
`)}.Read(nil)
	if err != nil {
		t.Fatal(err)
	}
	doc := Document{Name: "to.yaml"}
	for _, s := range Settings() {
		if doc, err = doc.Set(s.Path, from, s.Doc); err != nil {
			t.Fatal(err)
		}
	}
	to, _ := doc.Read(nil)
	wanted := from.table()
	for i, s := range to.table() {
		if !to.IsSet(s.Path) || !equalValues(s.value(), wanted[i].value()) {
			t.Errorf("%s has changed, or is missing", s.Path)
		}
	}
}

func FuzzSet(f *testing.F) {
	fuzztest.Add(f, "cluster:\n  peers:\n    - a:1\n  voters: 3\n")
	fuzztest.Add(f, "name: x\rcluster.peers: [b:1]\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		before, err := Document{"own.yaml", []byte(text)}.Read(nil)
		want := before
		want.Cluster.Peers = []string{"a:1", "b:2"}
		doc, refused := Document{"own.yaml", []byte(text)}.Set("cluster.peers", want, "Why.")
		if refused != nil {
			return
		}
		after, again := doc.Read(nil)
		if err != nil || again != nil || !differsOnlyIn("cluster.peers", before, after, want) {
			t.Errorf("%q has become %q: %v, %v", text, doc.Text, err, again)
		}
	})
}
