package itest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

// limitTraffic changes a setting in the section traffic of a running peer.
func (p *Peer) limitTraffic(t *testing.T, name, value string) {
	t.Helper()
	reload(t, p, "reloaded the settings", func(s map[string]any) { set(s, "traffic", name, value) })
}

// startKuboAt starts a stock kubo that is connected to the node of one peer.
func startKuboAt(t *testing.T, p *Peer) *plainKubo {
	t.Helper()
	k := startPlainKubo(t, []string{"Internal.Bitswap.BroadcastControl.Enable", "false"})
	var id struct{ IPFS struct{ Addresses []string } }
	testkit.Must(t, p.get("/id", &id))
	k.run("swarm", "connect", id.IPFS.Addresses[0])
	return k
}

// bitswapBlocks returns how many blocks a stock kubo has received, and how many of them twice.
func (k *plainKubo) bitswapBlocks() (all, duplicates int) {
	k.t.Helper()
	var stat struct{ BlocksReceived, DupBlksReceived int }
	testkit.Must(k.t, json.Unmarshal([]byte(k.run("bitswap", "stat", "--enc=json")), &stat))
	return stat.BlocksReceived, stat.DupBlksReceived
}

// A stock kubo over Bitswap, and curl through the gateway, together get the peer's rate.
func TestKuboAndCurlShareTheRate(t *testing.T) {
	t.Parallel()
	const rate = 1_000_000
	size := testkit.Scaled(4<<20, 20<<20)
	curl := testkit.Program(t, "curl", "curl")
	c := Start(t, "--peers", "1", "--config", settingsFile(t, "traffic: {rate: 1MB}\n"))
	p := c.Peers[0]
	file := c.add(p, testkit.RandomBytes(size), "")
	k := startKuboAt(t, p)
	var downloads errgroup.Group
	began := time.Now()
	downloads.Go(k.command("pin", "add", "--timeout=2m", file).Run)
	downloads.Go(exec.Command(curl, "-sfm", "120", "-o", os.DevNull, p.Gateway+"/ipfs/"+file).Run)
	testkit.Must(t, downloads.Wait())
	took, exact := time.Since(began), time.Duration(2*size)*time.Second/rate
	t.Logf("%d %% of the rate, in %s", 100*exact/took, took)
	if took < exact*100/105 || took > TimeLimit(exact*100/90) {
		t.Errorf("the downloads took %s, want 90 to 105 %% of the speed of %s", took, exact)
	}
	if _, duplicates := k.bitswapBlocks(); duplicates > 0 {
		t.Errorf("kubo got %d blocks twice", duplicates)
	}
}

// Members replicate beyond both limits, and despite a rule. A stock kubo is refused, and continues
// after a refill. It never gets a denied block.
func TestBitswapSpendsTheAllowance(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "2", "--config",
		settingsFile(t, "traffic: {rate: 1kB, monthly: 20MB}\n"))
	p, other := c.Peers[0], c.Peers[1]
	replicate := func() string {
		file := c.add(p, testkit.RandomBytes(4<<20), "")
		Eventually(t, time.Minute, func() error { return other.hasDAG(file) })
		return file
	}
	file := replicate()
	p.limitTraffic(t, "rate", "")
	k := startKuboAt(t, p)
	pin := k.command("pin", "add", "--timeout=2m", file)
	testkit.Must(t, pin.Start())
	stop := context.AfterFunc(t.Context(), func() { _ = pin.Process.Kill() })
	defer stop()
	// Four fifths of 2 MB are the root and six leaves. The members have spent none of that.
	Eventually(t, time.Minute, func() error {
		if all, _ := k.bitswapBlocks(); all != 7 {
			return fmt.Errorf("kubo has got %d blocks, want 7", all)
		}
		return nil
	})
	replicate()
	if all, _ := k.bitswapBlocks(); all != 7 {
		t.Errorf("kubo has got %d blocks with a spent allowance, want 7", all)
	}
	p.limitTraffic(t, "monthly", "1GB")
	testkit.Must(t, pin.Wait())

	c.shell().must("deny", "add", testkit.BlockCID("denied"))
	denied := c.add(p, []byte("denied"), "cid-version=1")
	Eventually(t, time.Minute, func() error { return other.hasDAG(denied) })
	if k.command("block", "stat", "--timeout=1s", denied).Run() == nil {
		t.Error("kubo has got a denied block")
	}
	k.run("block", "stat", "--timeout=1m", c.add(p, []byte("allowed"), "cid-version=1"))
}
