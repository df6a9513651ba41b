package rpcdiff

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// testName is the IPNS name of testKey.
const testName = "/ipns/k51qzi5uqu5dljtg5upm7x7ugan9lql3ewyknv4r4mhhkwzn8n7cnbd1unfwgq"

// TestDenylists compares the refusals of kubo's own denylists. TestKuboDenylists in test/itest has
// those that kubo misses, such as the ones of offline commands.
func TestDenylists(t *testing.T) {
	denied, folder := merkledag.NewRawNode([]byte("denied")), unixfs.EmptyDirNode()
	testkit.Must(t, folder.AddNodeLink("cid", denied))
	testkit.Must(t, folder.AddNodeLink("path", merkledag.NewRawNode([]byte("hidden"))))
	block, root := "/ipfs/"+denied.Cid().String(), "/ipfs/"+folder.Cid().String()
	home := t.TempDir()
	testkit.WriteTree(t, home, map[string]string{"ipfs/denylists/own.deny": block + "\n" +
		root + "/path\n" + testName + "\n/ipns/denied.example\n"})
	t.Setenv("XDG_CONFIG_HOME", home)
	t.Setenv("IPFS_NS_MAP", "denied.example:"+root)
	one := itest.Start(t, "--config", settingsFile(t, nil), "--peers", "1")
	kubo := kuboTarget(t, readConfig(t, nodeRepo(one, one.Peers[0])+"/config"), nil)
	ours := peersTarget(t, onePeer, one, newTurns(one.Peers[0].API))
	awaitDenied(t, kubo, "denied.example") // the last rule
	awaitDenied(t, ours, "denied.example")

	steps := []step{
		rpc("add", "raw-leaves=true", "wrap-with-directory=true", "pin=false").with(
			form(file("cid", "denied"), file("path", "hidden"))),
		rpc("key/import", "arg=denied").with(content(testKey)),
		rpc("name/publish", "arg="+root, "key=denied", "allow-offline=true"),
		rpc("block/put").with(content("denied")),
		rpc("ls", "arg="+root), rpc("refs", "arg="+root, "recursive=true"),
		rpc("dag/export", "arg="+root),
		rpc("get", "arg="+root).omit("body"), // the archive has the time
		rpc("pin/add", "arg="+root), rpc("pin/rm", "arg="+root),
		rpc("files/cp", "arg="+root, "arg=/folder"), rpc("files/read", "arg=/folder/cid"),
		rpc("name/resolve", "arg="+testName), rpc("name/resolve", "arg=denied.example").named("domain"),
	}
	for _, target := range []string{block, root + "/path", testName, "/ipns/denied.example"} {
		for _, command := range []string{"cat", "get", "ls", "refs", "resolve", "block/get", "dag/get",
			"dag/stat", "dag/export", "pin/add", "files/stat"} {
			steps = append(steps, rpc(command, "arg="+target).named(command+" "+target))
		}
		steps = append(steps, rpc("files/cp", "arg="+target, "arg=/copy").named("files/cp "+target))
	}
	check(t, testCase{"denylists", steps}, kubo, []*target{ours}, differences())
}

// awaitDenied waits until a target refuses a name. Kubo reads its lists in the background, and may
// answer before it has a single rule.
func awaitDenied(t *testing.T, tg *target, name string) {
	t.Helper()
	itest.Eventually(t, time.Minute, func() error {
		got, err := tg.send(t.Context(), rpc("name/resolve", "arg="+name), nil)
		if err == nil && !strings.Contains(got.body, "is blocked and cannot be provided") {
			err = fmt.Errorf("%s does not deny %s: %s", tg.name, name, got.body)
		}
		return err
	})
}
