package s3test

import (
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const garageSettings = `metadata_dir = "%[1]s/meta"
data_dir = "%[1]s/data"
replication_factor = 3
metadata_fsync = %[2]t
data_fsync = %[2]t
rpc_secret = "%[3]s"
rpc_bind_addr = "127.0.0.1:%[4]d"
rpc_public_addr = "127.0.0.1:%[4]d"

[s3_api]
api_bind_addr = "127.0.0.1:%[5]d"
s3_region = "` + region + `"
`

// garageQuiet stops Garage from logging every request, which the other servers do not.
const garageQuiet = "RUST_LOG=error"

// startGarage starts a cluster of three Garage nodes, which each keep a whole copy. Garage's
// default is not to sync its writes.
func startGarage(b *testing.B, syncs bool) *server {
	if _, err := exec.LookPath("garage"); err != nil {
		b.Fatalf("%v; install it, for example from conda-forge", err)
	}
	secret := hex.EncodeToString(testkit.RandomBytes(32))
	key := "GK" + secret[:24]
	s, base := newServer(b, key, secret), itest.FreePorts(b)
	var nodes []garageNode
	for i := range 3 {
		dir, rpcPort, s3Port := b.TempDir(), base+2*i, base+2*i+1
		node := garageNode{settings: filepath.Join(dir, "garage.toml")}
		testkit.Must(b, os.WriteFile(node.settings,
			fmt.Appendf(nil, garageSettings, dir, syncs, secret, rpcPort, s3Port), 0o600))
		s.start(b, []string{garageQuiet}, "garage", "--config", node.settings, "server")
		s.urls = append(s.urls, fmt.Sprint("http://127.0.0.1:", s3Port))
		nodes = append(nodes, node)
	}
	first := nodes[0]
	for i, node := range nodes {
		address := node.command(b, "node", "id", "--quiet")
		id, _, _ := strings.Cut(address, "@")
		for _, earlier := range nodes[:i] {
			earlier.command(b, "node", "connect", address)
		}
		first.command(b, "layout", "assign", "--zone", fmt.Sprint(i), "--capacity", "100G", id)
	}
	first.command(b, "layout", "apply", "--version", "1")
	first.command(b, "key", "import", "--yes", key, secret)
	first.command(b, "key", "allow", "--create-bucket", key)
	return s
}

// garageNode is a node of Garage.
type garageNode struct {
	settings string // the path of its file
}

// command retries a command until the node accepts it, and returns its output.
func (n garageNode) command(b *testing.B, args ...string) (out string) {
	args = append([]string{"--config", n.settings}, args...)
	itest.Eventually(b, time.Minute, func() (err error) {
		out, err = run(b, []string{garageQuiet}, "garage", args...)
		return err
	})
	return strings.TrimSpace(out)
}
