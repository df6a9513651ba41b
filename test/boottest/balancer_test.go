package boottest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// The URLs for clients.
const (
	gatewayURL = "http://" + balancerAddr
	rpcURL     = "http://" + balancerAddr + ":5001"
	restURL    = "http://" + balancerAddr + ":9095"
)

// s3Config adds the S3 API to the configuration of deploy/local.
const s3Config = `
frontend s3
	bind ` + balancerAddr + `:19098
	http-request set-header X-Forwarded-Proto http
	default_backend objects

backend objects
	option httpchk GET /readyz
	server peer1 127.0.0.1:7098
	server peer2 127.0.0.1:7198
	server peer3 127.0.0.1:7298
`

// backends returns the ports of HAProxy's backends on the machines.
func backends() map[string]string {
	return map[string]string{"gateways": "8080", "apis": "9095", "objects": "9098"}
}

// balancer replaces the two load balancers on AWS. HAProxy checks and chooses the machines. The
// listeners in front of it add the other quirks of those balancers (listener_test.go).
type balancer struct {
	t      *testing.T
	socket string
}

// balancerConfig returns the configuration of deploy/local, with other addresses and five times as
// frequent checks.
func balancerConfig(t *testing.T) string {
	t.Helper()
	raw := testkit.ReadFile(t, filepath.Join(root, "deploy/local/haproxy.cfg"))
	conf := string(raw) + s3Config
	for old, replaced := range map[string]string{
		"check inter 10s fall 2 rise 2": "check inter 2s fall 2 rise 2 init-addr last,none",
		"maxconn 4096":                  "maxconn 4096\n\ttune.bufsize 65536",
		"bind 127.0.0.1:8080":           "bind " + balancerAddr + ":180",
		"bind 127.0.0.1:5001":           "bind " + balancerAddr + ":15001",
		"bind 127.0.0.1:9095":           "bind " + balancerAddr + ":19095",
	} {
		if strings.Count(conf, old) != 1 {
			t.Fatalf("haproxy.cfg lacks %q", old)
		}
		conf = strings.Replace(conf, old, replaced, 1)
	}
	const off = " 127.0.0.1:1 disabled"
	last := "server c" + off
	for _, slot := range addedSlots() {
		last += "\n\tserver " + slot + off
	}
	for n, servers := range []string{"server a" + off, "server b" + off, last} {
		for _, port := range []string{"80", "95", "98"} {
			conf = strings.Replace(conf, fmt.Sprintf("server peer%d 127.0.0.1:7%d%s", n+1, n, port),
				servers, 1)
		}
	}
	return conf
}

// startBalancer runs the balancers until the test ends.
func startBalancer(t *testing.T) *balancer {
	t.Helper()
	for port, of := range map[string]string{"80": "GatewayBalancer", "5001": "ClusterBalancer",
		"9095": "ClusterBalancer", "9098": "ClusterBalancer"} {
		serve(t, balancerAddr+":"+port, listener(balancerAddr+":1"+port, preservesHost(t, of)))
	}
	dir := t.TempDir()
	file := filepath.Join(dir, "haproxy.cfg")
	testkit.WriteFile(t, file, balancerConfig(t))
	cmd := exec.Command("haproxy", "-db", "-f", file)
	cmd.Env = append(os.Environ(), "DEV_LB_DIR="+dir)
	out, err := os.Create(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // fails if HAProxy has ended
		_ = cmd.Wait()                          // returns an error about the signal
		if t.Failed() {
			said, _ := os.ReadFile(filepath.Join(dir, "out"))
			t.Logf("haproxy:\n%s", said)
		}
	})
	b := &balancer{t, filepath.Join(dir, "haproxy.sock")}
	itest.Eventually(t, 10*time.Second, func() error {
		_, err := b.tell("show info")
		return err
	})
	return b
}

// register sends the requests of a slot to the instance, as soon as its health checks succeed.
func (b *balancer) register(i *instance) {
	b.t.Helper()
	for backend, port := range backends() {
		server := backend + "/" + i.slot
		for _, line := range []string{
			"disable server " + server,
			"set server " + server + " addr " + i.addr + " port " + port,
			// HAProxy takes an enabled server for healthy. A drained one gets no requests meanwhile.
			"set server " + server + " state drain",
			"set server " + server + " health down",
			"set server " + server + " state ready",
		} {
			if answer, err := b.tell(line); err != nil || strings.Contains(answer, "No such server") {
				b.t.Fatalf("tell the balancer %q: %v: %s", line, err, answer)
			}
		}
	}
}

// up returns nil if the balancer sends requests to the instance of a slot, for all backends.
func (b *balancer) up(slot string) error {
	stats, err := b.tell("show stat")
	if err != nil {
		return err
	}
	for backend := range backends() {
		for line := range strings.Lines(stats) {
			if f := strings.Split(line, ","); len(f) > 17 && f[0] == backend && f[1] == slot &&
				f[17] != "UP" {
				return fmt.Errorf("the balancer reports slot %s of %s as %s, want UP", slot, backend, f[17])
			}
		}
	}
	return nil
}

// tell sends a command to HAProxy and returns the response.
func (b *balancer) tell(line string) (string, error) {
	conn, err := net.Dial("unix", b.socket)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if _, err := fmt.Fprintln(conn, line); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(bufio.NewReader(conn))
	return string(answer), err
}
