package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

// devPeer has a peer's directory, its ports on loopback, and its process. The exported fields are
// its entry in DIR/cluster.json, for tests and tools.
type devPeer struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	PID     int    `json:"pid"`
	Gateway string `json:"gateway"`
	API     string `json:"api"`
	REST    string `json:"rest"`
	PSA     string `json:"psa"`
	S3      string `json:"s3"`

	dir string

	gateway, api, rest, psa, s3, cluster, swarm int

	cmd    *exec.Cmd
	ended  chan struct{} // closed when the process has ended
	killed bool          // it did not stop in time; valid once ended is closed
}

func (p *devPeer) dataDir() string { return filepath.Join(p.dir, "data") }

func (p *devPeer) configFile() string { return filepath.Join(p.dir, "underlay.yaml") }
func (p *devPeer) logFile() string    { return filepath.Join(p.dir, "underlay.log") }

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// portStep separates the ports of neighbouring peers.
const portStep = 100

// newDevPeer returns peer n, counted from 0. Without a base port the first one has the default
// ports. Its private APIs use scheme.
func newDevPeer(dir string, n, base int, scheme string) *devPeer {
	name := "peer" + strconv.Itoa(n+1)
	shift := base + n*portStep
	gateway := shift
	private := shift
	swarm := shift
	if base == 0 {
		gateway = 8000 + shift
		private = 9000 + shift
		swarm = 4000 + shift
	}
	p := &devPeer{Name: name, dir: filepath.Join(dir, name), gateway: gateway + 80, swarm: swarm + 1,
		rest: private + 94, api: private + 95, cluster: private + 96, psa: private + 97, s3: private + 98}
	p.Gateway = "http://" + loopback(p.gateway)
	p.API = scheme + loopback(p.api)
	p.REST = scheme + loopback(p.rest)
	p.PSA = scheme + loopback(p.psa)
	p.S3 = scheme + loopback(p.s3)
	return p
}

// prepare checks the options and writes each peer's directory and settings file.
func (c *devCluster) prepare() error {
	if c.size < 1 || c.basePort < 0 || c.basePort+c.size*portStep > 65535 {
		return cli.UsageError{Err: errors.New("--peers must be at least 1, and all ports " +
			"from --base-port on must be below 65536")}
	}
	if c.zones < 0 || c.zones > c.size {
		return cli.UsageError{Err: fmt.Errorf("--zones must be from 0 to %d, the number of peers",
			c.size)}
	}
	conf, err := c.loadSettings()
	if err != nil {
		return err
	}
	c.drain, c.tls = conf.DrainDelay, conf.API.HasTLS()
	settings, err := c.givenSettings()
	if err != nil {
		return err
	}
	if err := c.applyCopies(settings); err != nil {
		return err
	}
	var members []string
	for n := range c.size {
		p := newDevPeer(c.dir, n, c.basePort, conf.API.Scheme())
		c.peers = append(c.peers, p)
		members = append(members, loopback(p.cluster))
	}
	if err := c.checkPorts(); err != nil {
		return err
	}
	secret, err := devSecret(c.dir, conf.Cluster)
	if err != nil {
		return err
	}
	for n, p := range c.peers {
		p.apply(settings, members, secret, c.public)
		if c.zones > 0 {
			section(section(settings, "cluster"), "tags")["zone"] = fmt.Sprint("zone", n%c.zones+1)
		}
		if err := p.writeSettings(settings); err != nil {
			return err
		}
	}
	return c.removeFile() // left over from an earlier run
}

// applyCopies puts the flag --copies into the settings.
func (c *devCluster) applyCopies(settings map[string]any) error {
	if c.copies == "" {
		return nil
	}
	low, high, err := human.ParseCopies(c.copies)
	if err != nil {
		return cli.UsageError{Err: fmt.Errorf("--copies: %w", err)}
	}
	if low > c.size {
		return cli.UsageError{Err: fmt.Errorf("--copies %s needs --peers %d or more", c.copies, low)}
	}
	section(settings, "cluster")["replication_min"] = low
	section(settings, "cluster")["replication_max"] = high
	return nil
}

// givenSettings returns the settings of the user's file.
func (c *devCluster) givenSettings() (map[string]any, error) {
	settings := make(map[string]any)
	if c.config == "" {
		return settings, nil
	}
	raw, err := textfile.Read(c.config)
	var doc yaml.Node
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", c.config, err)
	}
	if err := yaml.Unmarshal(raw, &doc); err != nil {
		return nil, fmt.Errorf("read %s: %w", c.config, err)
	}
	if err := config.CheckNesting(&doc); err != nil {
		return nil, fmt.Errorf("read %s: %w", c.config, err)
	}
	if len(doc.Content) > 0 { // otherwise the file is empty
		if given, ok := plainTree(doc.Content[0]).(map[string]any); ok {
			settings = given
		}
	}
	for key, value := range settings { // a dotted key would collide with the keys that apply sets
		if name, below, ok := strings.Cut(key, "."); ok {
			section(settings, name)[below] = value
			delete(settings, key)
		}
	}
	return settings, nil
}

// plainTree returns a node as maps and lists. Scalars stay nodes, because a decoded 1.10 would lose
// its zero.
func plainTree(n *yaml.Node) any {
	switch n.Kind {
	case yaml.MappingNode:
		m := make(map[string]any, len(n.Content)/2)
		for i := 0; i+1 < len(n.Content); i += 2 {
			m[n.Content[i].Value] = plainTree(n.Content[i+1])
		}
		return m
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, part := range n.Content {
			list[i] = plainTree(part)
		}
		return list
	}
	return n
}

// devStorageMax is the default of storage.max. The disk of a workstation is often fuller than a
// server's default allows, and the peers would refuse all content.
const devStorageMax = "99%"

// apply sets the peer's name, directory and ports, and the settings that form the cluster.
func (p *devPeer) apply(settings map[string]any, members []string, secret string, public bool) {
	settings["name"] = p.Name
	settings["data_dir"] = p.dataDir()
	settings["public_network"] = public
	if storage := section(settings, "storage"); storage["max"] == nil {
		storage["max"] = devStorageMax
	}
	section(settings, "gateway")["listen"] = loopback(p.gateway)
	if given, ok := section(settings, "gateway")["tls_listen"].(*yaml.Node); ok && given.Value != "" {
		given.Value = loopback(p.gateway + 3)
	}
	section(settings, "api")["listen"] = loopback(p.api)
	section(settings, "api")["rest_listen"] = loopback(p.rest)
	section(settings, "psa")["listen"] = loopback(p.psa)
	section(settings, "s3")["listen"] = loopback(p.s3)
	cluster := section(settings, "cluster")
	cluster["listen"] = loopback(p.cluster)
	cluster["peers"] = members
	cluster["secret"] = secret
	delete(cluster, "secret_file")
	hosts := []string{"/ip4/127.0.0.1"}
	if public {
		hosts = []string{"/ip4/0.0.0.0", "/ip6/::"}
	}
	var swarm []string
	for _, host := range hosts {
		swarm = append(swarm, fmt.Sprintf("%s/tcp/%d", host, p.swarm),
			fmt.Sprintf("%s/udp/%d/quic-v1", host, p.swarm))
	}
	section(section(settings, "ipfs"), "Addresses")["Swarm"] = swarm
}

// section returns a nested map of the settings, and creates it if needed.
func section(settings map[string]any, name string) map[string]any {
	if m, ok := settings[name].(map[string]any); ok {
		return m
	}
	m := make(map[string]any)
	settings[name] = m
	return m
}

func (p *devPeer) writeSettings(settings map[string]any) error {
	if err := os.MkdirAll(p.dir, 0o700); err != nil {
		return fmt.Errorf("make directory of %s: %w", p.Name, err)
	}
	var raw []byte
	root, err := config.Encode(settings)
	if err == nil {
		raw, err = yaml.Marshal(root)
	}
	if err != nil {
		return fmt.Errorf("encode settings of %s: %w", p.Name, err)
	}
	if err := os.WriteFile(p.configFile(), raw, 0o600); err != nil {
		return fmt.Errorf("write settings of %s: %w", p.Name, err)
	}
	return nil
}

// checkPorts returns an error that lists all unusable ports.
func (c *devCluster) checkPorts() error {
	var ports []string
	var reason error
	for _, p := range c.peers {
		for _, port := range []int{p.gateway, p.api, p.rest, p.psa, p.s3, p.cluster, p.swarm} {
			listener, err := net.Listen("tcp", loopback(port))
			if err == nil {
				err = listener.Close()
			}
			if err != nil {
				ports = append(ports, strconv.Itoa(port))
				reason = err
			}
		}
	}
	if reason != nil {
		return fmt.Errorf("cannot use the ports %s: %w\nStop the programs that use them, or choose "+
			"others with --base-port", strings.Join(ports, ", "), reason)
	}
	return nil
}
