package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/runfile"
	"github.com/underlay/underlay/internal/syncs"
)

// writeRunFile writes or updates the run file, which lets the same user's command line find the
// peer. Without one, users need --api.
func (d *daemon) writeRunFile() {
	if d.lookup == nil || len(runfile.Dirs(d.lookup)) == 0 {
		return
	}
	err := d.updateRunFile()
	if d.runFile == nil {
		d.runFile, err = runfile.Announce(runfile.Dirs(d.lookup)[0], d.runFileContent())
	}
	if err != nil {
		d.logger.Warn("commands need --api to find this peer", "error", err)
	}
}

// closeRunFile removes the run file, if there is one, and adds any error to err.
func (d *daemon) closeRunFile(err *error) {
	if d.runFile != nil {
		joinClose(err, "run file", d.runFile)
		d.runFile = nil
	}
}

func (d *daemon) runFileContent() runfile.Peer {
	conf := *d.settings.current.Load()
	p := runfile.Peer{
		Name: conf.Name, DataDir: conf.DataDir, PID: os.Getpid(), Cluster: d.clusterID(),
		API:      conf.API.Scheme() + localAddr(d.listeners.api.Addr()),
		CertFile: absolute(conf.API.TLSCert), TokenFile: absolute(ownTokenFile(conf)),
		ConfigFile: absolute(conf.File()), Shared: *d.settings.shared.Load(),
		Gateway: cmp.Or(gatewayLinks(conf.Gateway).URL, "http://"+d.listeners.gateway.Addr().String()),
	}
	if d.automatic != nil {
		p.SelfSigned = d.automatic.selfSigned.PEM()
	}
	return p
}

func (d *daemon) updateRunFile() error {
	if d.runFile == nil {
		return nil
	}
	return d.runFile.Update(d.runFileContent())
}

// maintainRunFile updates the run file until ctx ends, because a new member learns the cluster's
// first secret only after it has joined.
func (d *daemon) maintainRunFile(ctx context.Context) error {
	ctx, loop := loops.Start(ctx, "update the run file", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, time.Second) {
		loop.Fail(d.updateRunFile())
	}
	return nil
}

// absolute makes a path absolute. It returns the path unchanged if it is empty or on an error.
func absolute(path string) string {
	if whole, err := filepath.Abs(path); err == nil && path != "" {
		return whole
	}
	return path
}

// clusterID returns an identifier that is the same for all members, and survives a change of the
// secret. Without a secret in the settings, the peer is a cluster of its own. So it is until it is
// open.
func (d *daemon) clusterID() string {
	of := []byte("data directory " + d.conf.DataDir)
	if d.conf.Cluster.Secret != "" && d.peer != nil {
		of = append([]byte("underlay cluster of secret "), d.peer.API().Secrets.First()...)
	}
	sum := sha256.Sum256(of)
	return hex.EncodeToString(sum[:8])
}

// bannerTimeout bounds the wait for the cluster before the startup banner is printed.
const bannerTimeout = 5 * time.Second

// printBanner prints the banner on a terminal when the peer is ready, or after bannerTimeout.
func (d *daemon) printBanner(ctx context.Context) error {
	if !cli.IsTerminal(d.stdout) {
		return nil
	}
	for end := time.Now().Add(bannerTimeout); d.peer.Ready() != nil && time.Now().Before(end); {
		if !syncs.Sleep(ctx, 50*time.Millisecond) {
			return nil
		}
	}
	_, err := io.WriteString(d.stdout, d.banner(d.peer.Ready()))
	return err
}

// banner describes the peer, with its addresses and some commands to try. notReady is why the
// peer is not ready, or nil.
func (d *daemon) banner(notReady error) string {
	conf := d.conf
	listeners := d.listeners
	api := conf.API.Scheme() + localAddr(listeners.api.Addr())
	network := "private, not connected to the public IPFS network"
	if conf.PublicNetwork {
		network = "public; anyone in the IPFS network can find the content of this peer"
	}
	var text strings.Builder
	fmt.Fprintf(&text, "\nunderlay %s, peer %s\n\n", version(), conf.Name)
	for _, line := range []struct{ name, value string }{
		{"Console", api + "/ui/"},
		{"Gateway", "http://" + localAddr(listeners.gateway.Addr()) +
			reachOf(listeners.gateway.Addr())},
		{"API", api + reachOf(listeners.api.Addr())},
		{"Data", conf.DataDir},
		{"Network", network},
	} {
		fmt.Fprintf(&text, "  %-8s %s\n", line.name, line.value)
	}
	if notReady != nil {
		fmt.Fprintf(&text, "\nThe peer is not in a cluster yet: %v\n", notReady)
		return text.String()
	}
	commands := "  echo \"Hello\" > hello.txt\n  underlay add --name=hello hello.txt"
	if conf.IsVolunteer() {
		commands = "  underlay mirrors ls"
	}
	text.WriteString(cli.ExpandCommands(d.program, `
Try this in another terminal:
`+cli.UseHint(d.lookup, api)+commands+`

Ctrl-C stops the peer and keeps its data.

`))
	return text.String()
}

// reachOf describes from where a listener can be reached.
func reachOf(addr net.Addr) string {
	at, err := netip.ParseAddrPort(addr.String())
	if err == nil && at.Addr().IsLoopback() {
		return " (this machine only)"
	}
	return " (open to the network)"
}
