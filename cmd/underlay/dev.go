package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/syncs"
)

// devCluster is a cluster of child processes on this machine.
type devCluster struct {
	env environment

	// The flags of the dev command.
	dir, config    string
	size, basePort int
	public         bool
	copies         string
	zones          int
	noEndpoint     bool

	peers     []*devPeer
	endpoint  devEndpoint
	tls       bool          // the private APIs use TLS
	drain     time.Duration // drain_delay of the peers
	began     time.Time
	ended     chan *devPeer // receives each peer whose process has exited
	terminate func()        // asks all peers to stop
	ready     bool          // all peers have joined the cluster
}

const (
	devReadyTimeout  = 2 * time.Minute
	devPromptTimeout = 20 * time.Second
	devStopTimeout   = 15 * time.Second // after the drain delay; then the peers are killed
)

func devCommand(env environment) *cobra.Command {
	c := &devCluster{env: env}
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a cluster of three peers on this machine",
		Long: "Run a cluster of three peers on this machine until interrupted. Each peer is a process " +
			"of its own. They listen only on loopback and stay out of the public IPFS network. " +
			"One endpoint passes each request to the next ready peer, with the API on port 5001 and " +
			"the gateway on 5080. Settings from --config and the environment apply to all peers, " +
			"except for their names, directories and addresses. Kubo's settings come only from --config.",
		Example: "  underlay dev\n  underlay dev --peers 5 --copies 2 --zones 3",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	cmd.Flags().StringVar(&c.dir, "dir", "", "data `directory` (default: a temporary one, removed at "+
		"the end)")
	cmd.Flags().IntVar(&c.size, "peers", 3, "`number` of peers")
	cmd.Flags().StringVar(&c.copies, "copies", "", "`number` of peers that hold each pin, such as 2, "+
		"2-3 or all (default: all)")
	cmd.Flags().IntVar(&c.zones, "zones", 0, "put the peers in this `number` of zones, in turn: "+
		"zone1, zone2 and so on")
	cmd.Flags().IntVar(&c.basePort, "base-port", 0, "use other ports, from `P` upwards. Peer n "+
		"listens on P+100(n-1)+80 (gateway), +95 (API), +94 (REST API), +97 (pinning service), +98 "+
		"(S3), +96 and +1 (peers); the endpoint on P+50 (API) and P+51 (gateway)")
	cmd.Flags().BoolVar(&c.noEndpoint, "no-endpoint", false, "serve only the peers' own addresses")
	cmd.Flags().StringVar(&c.config, "config", "", "settings `file` in YAML for all peers")
	cmd.Flags().BoolVar(&c.public, "public", false, "join the public IPFS network")
	return cmd
}

// run runs the cluster until ctx ends or no peer is left.
func (c *devCluster) run(ctx context.Context) (err error) {
	// A closed terminal does not signal the peers, and only Linux ends them with their parent.
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer stop()
	}
	temporary := c.dir == ""
	keep := false
	if temporary {
		c.dir, err = os.MkdirTemp("", "underlay-dev-")
		if err != nil {
			return fmt.Errorf("make temporary directory: %w", err)
		}
		defer func() {
			if !keep {
				err = errors.Join(err, os.RemoveAll(c.dir))
			}
		}()
	}
	c.dir, err = filepath.Abs(c.dir)
	if err != nil {
		return fmt.Errorf("find directory: %w", err)
	}
	if err := c.prepare(); err != nil {
		return err
	}
	if err := c.start(); err != nil {
		return err
	}
	fmt.Fprintf(c.env.stdout, "Starting %d peers in %s\n", c.size, c.dir)
	stopHint := "Ctrl-C stops all peers and keeps their data."
	if temporary {
		stopHint = "Ctrl-C stops all peers and deletes their data. With --dir the data stays."
	}
	err = errors.Join(c.supervise(ctx, stopHint), c.stop(), c.removeFile())
	keep = temporary && c.ready && promptToKeep(c.env)
	if keep {
		c.env.printf("To continue, run:\n  underlay dev --dir %s\nThe system may clear that directory "+
			"at its next start; move it to keep it longer.\n", c.dir)
	}
	return err
}

// promptToKeep asks whether to keep the data, if a user is at the terminal. No answer means no.
func promptToKeep(env environment) bool {
	in, ok := env.stdin.(*os.File)
	if !ok || !cli.IsTerminal(env.stdout) {
		return false
	}
	// A background job would be suspended if it read from the terminal.
	if front, err := unix.IoctlGetInt(int(in.Fd()), unix.TIOCGPGRP); err != nil ||
		front != unix.Getpgrp() {
		return false
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM,
		syscall.SIGHUP)
	defer stop()
	fmt.Fprintf(env.stdout, "Keep the data? Without an answer it is deleted in %s. [y/N] ",
		devPromptTimeout)
	answer := make(chan string, 1)
	go func() { // ends with the process at the latest
		line, _ := bufio.NewReader(in).ReadString('\n')
		answer <- line
	}()
	select {
	case line := <-answer:
		return strings.HasPrefix(strings.ToLower(strings.TrimSpace(line)), "y")
	case <-ctx.Done():
	case <-time.After(devPromptTimeout):
	}
	fmt.Fprintln(env.stdout)
	return false
}

// supervise waits until the peers are ready, and prints their addresses and stopHint, which
// explains Ctrl-C. It returns when ctx ends or all peers have exited.
func (c *devCluster) supervise(ctx context.Context, stopHint string) (err error) {
	if err := c.awaitReady(ctx); err != nil {
		if ctx.Err() != nil {
			return nil // interrupted
		}
		return err
	}
	closeEndpoint := c.openEndpoint()
	defer func() { err = errors.Join(err, closeEndpoint()) }()
	if err := c.writeFile(); err != nil {
		return err
	}
	c.ready = true
	c.describe()
	fmt.Fprintln(c.env.stdout, stopHint)
	return c.watch(ctx)
}

// start starts all peers, or none.
func (c *devCluster) start() error {
	exe, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the program file: %w", err)
	}
	ctx, terminate := context.WithCancel(context.Background())
	c.began = time.Now()
	c.ended = make(chan *devPeer, c.size)
	c.terminate = terminate
	env := c.peerEnvironment()
	for i, p := range c.peers {
		if err := p.start(ctx, exe, env, devStopTimeout+c.drain, c.ended); err != nil {
			c.peers = c.peers[:i]
			return errors.Join(err, c.stop())
		}
	}
	return nil
}

// awaitReady waits until all peers are in the cluster.
func (c *devCluster) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, devReadyTimeout,
		errors.New("the cluster was not ready in time"))
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	for _, p := range c.peers {
		g.Go(func() error {
			if err := p.awaitReady(ctx); err != nil {
				return fmt.Errorf("%s: %w\n%s", p.Name, err, p.lastLog())
			}
			fmt.Fprintf(c.env.stdout, "%s is ready after %.1f s\n", p.Name, time.Since(c.began).Seconds())
			return nil
		})
	}
	return g.Wait()
}

func (c *devCluster) file() string { return filepath.Join(c.dir, "cluster.json") }

func (c *devCluster) removeFile() error {
	if err := os.Remove(c.file()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("remove the cluster file of an earlier run: %w", err)
	}
	return nil
}

// writeFile writes DIR/cluster.json. It reads the IDs from the data directories, because the APIs
// may need a credential.
func (c *devCluster) writeFile() error {
	for _, p := range c.peers {
		var identity struct {
			ID string `json:"ID"`
		}
		raw, err := os.ReadFile(filepath.Join(p.dataDir(), "cluster", "identity.json"))
		if err != nil {
			return fmt.Errorf("read the ID of %s: %w", p.Name, err)
		}
		if err := json.Unmarshal(raw, &identity); err != nil {
			return fmt.Errorf("read the ID of %s: %w", p.Name, err)
		}
		p.ID = identity.ID
	}
	raw, err := json.MarshalIndent(map[string]any{"peers": c.peers, "endpoint": c.endpoint}, "", "  ")
	if err != nil {
		return fmt.Errorf("encode cluster.json: %w", err)
	}
	path := c.file() // renamed, so that readers never see a partial file
	if err := os.WriteFile(path+".tmp", append(raw, '\n'), 0o644); err != nil {
		return fmt.Errorf("write cluster.json: %w", err)
	}
	return os.Rename(path+".tmp", path)
}

// watch reports peers that exit, until ctx ends or none is left. Peers that the user has restarted
// count too, because they need the endpoint and the data directory.
func (c *devCluster) watch(ctx context.Context) error {
	for range c.peers {
		select {
		case <-ctx.Done():
			fmt.Fprintln(c.env.stdout, "\nStopping")
			return nil
		case p := <-c.ended:
			c.env.printf("%s (process %d) ended: %v; its log is %s\nTo restart it, run:\n"+
				"  underlay daemon --config %s\n",
				p.Name, p.PID, p.cmd.ProcessState, p.logFile(), p.configFile())
		}
	}
	for slices.ContainsFunc(c.peers, func(p *devPeer) bool { return isListening(loopback(p.api)) }) {
		if !syncs.Sleep(ctx, time.Second) {
			fmt.Fprintln(c.env.stdout, "\nStopping; stop the restarted peers yourself")
			return nil
		}
	}
	return errors.New("all peers have ended")
}

// stop stops all peers at once and waits for them.
func (c *devCluster) stop() (err error) {
	c.terminate()
	for _, p := range c.peers {
		<-p.ended
		if p.killed {
			err = errors.Join(err, fmt.Errorf("%s did not stop within %s and was killed; its log is %s",
				p.Name, p.cmd.WaitDelay, p.logFile()))
		}
	}
	return err
}
