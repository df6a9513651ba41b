package itest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// sickness is a fault that leaves a peer running.
type sickness struct {
	name   string
	alert  string // the kind of its alert, if it has one
	volume string // the volume that the alert names
	// prepare sets up a peer before its first start. The result strikes that peer.
	prepare func(*testing.T, *Peer) strike
}

// strike begins a fault, and returns the function that ends it.
type strike func() (cure func())

func sicknesses() []sickness {
	return []sickness{
		{"only disk hangs", api.AlertSick, api.VolumeLog, hungVolume("")},
		{"packs hang", api.AlertSick, api.VolumePacks, hungVolume("ipfs/packs")},
		{"log hangs", api.AlertSick, api.VolumeLog, hungVolume("cluster/log")},
		{"state hangs", api.AlertSick, api.VolumeState, hungVolume("cluster/state")},
		{"device hangs", api.AlertSick, api.VolumePacks, hungDevice},
		{"packs are read-only", api.AlertSick, api.VolumePacks, readOnlyVolume("ipfs/packs")},
		{"pins hang", api.AlertSick, api.VolumePins, hungPins},
		{"pins are read-only", api.AlertSick, api.VolumePins, readOnlyPins},
		{"packs are gone", api.AlertSick, api.VolumePacks, vanishedPacks},
		{"syncs are slow", api.AlertSlow, api.VolumeLog, slowSyncs},
		{"standard error blocks", "", "", blockedLog},
	}
}

// mountVolume gives a folder of a peer's data directory a disk of its own.
func mountVolume(t *testing.T, p *Peer, folder string) *disk {
	needDisks(t)
	return newDisk(t, filepath.Join(p.dir, "image"), filepath.Join(p.dir, "data", folder), 2<<30)
}

func hungVolume(folder string) func(*testing.T, *Peer) strike {
	return func(t *testing.T, p *Peer) strike { return mountVolume(t, p, folder).freeze }
}

// hungPins starts a collection, which syncs the local pins. Other changes of them wait in memory,
// and meet the fault only after some hundred pins.
func hungPins(t *testing.T, p *Peer) strike {
	d := mountVolume(t, p, "ipfs/underlay-pins")
	return func() func() {
		thaw := d.freeze()
		if p.impatient(time.Second).collect() == nil {
			t.Error("the volume does not hang")
		}
		return thaw
	}
}

// readOnlyPins starts a collection, for the same reason as hungPins.
func readOnlyPins(t *testing.T, p *Peer) strike {
	begin := readOnlyVolume("ipfs/underlay-pins")(t, p)
	return func() func() {
		cure := begin()
		_ = p.impatient(time.Second).collect() // it may fail or not
		return cure
	}
}

// hungDevice stops the device below the packs, so that only syncs hang, and not the page cache.
func hungDevice(t *testing.T, p *Peer) strike {
	below := mountVolume(t, p, "../below")
	d := newDisk(t, filepath.Join(below.dir, "image"), filepath.Join(p.dir, "data/ipfs/packs"), 1<<30)
	d.command("mount", "-o", "remount,noatime", d.dir) // or reads would wait for the journal
	return below.freeze
}

// readOnlyVolume makes the files immutable, because a file system with open files cannot return
// from a read-only mount.
func readOnlyVolume(folder string) func(*testing.T, *Peer) strike {
	return func(t *testing.T, p *Peer) strike {
		d := mountVolume(t, p, folder)
		return func() func() { return testkit.MakeReadOnly(t, d.dir) }
	}
}

func vanishedPacks(t *testing.T, p *Peer) strike {
	dir := filepath.Join(p.dir, "data/ipfs/packs")
	return func() func() {
		testkit.Must(t, os.Rename(dir, dir+".away"))
		return func() { testkit.Must(t, os.Rename(dir+".away", dir)) }
	}
}

func slowSyncs(t *testing.T, p *Peer) strike {
	needDisks(t)
	strace := testkit.Program(t, "strace", "strace")
	return func() func() {
		cmd := exec.Command(strace, "-f", "-qq", "-o", os.DevNull, "-e", "trace=fsync,fdatasync",
			"-e", "inject=fsync,fdatasync:delay_enter=800ms", "-p", fmt.Sprint(p.PID))
		testkit.Must(t, cmd.Start())
		return func() {
			testkit.Must(t, cmd.Process.Signal(os.Interrupt))
			_ = cmd.Wait() // it reports the signal
		}
	}
}

// blockedLog sends the peer's standard error through a pipe, whose reader stops. The peer then logs
// every request, and far more than its queue holds.
func blockedLog(t *testing.T, p *Peer) strike {
	path := filepath.Join(p.dir, "pipe")
	testkit.Must(t, syscall.Mkfifo(path, 0o600))
	p.program = filepath.Join(p.dir, "piped")
	script := fmt.Sprintf("#!/bin/sh\nexec '%s' \"$@\" 2>'%s'\n", Underlay(t), path)
	syscall.ForkLock.RLock() // a child that inherited the open script would keep it from running
	err := os.WriteFile(p.program, []byte(script), 0o700)
	syscall.ForkLock.RUnlock()
	pipe, pipeErr := os.OpenFile(path, os.O_RDWR, 0)
	log, logErr := os.OpenFile(p.logFile(), os.O_APPEND|os.O_WRONLY, 0)
	testkit.Must(t, errors.Join(err, pipeErr, logErr))
	var reading sync.WaitGroup
	read := func() { reading.Go(func() { _, _ = io.Copy(log, pipe) }) }
	read()
	t.Cleanup(func() {
		testkit.Must(t, pipe.Close())
		reading.Wait()
		testkit.Must(t, log.Close())
	})
	return func() func() {
		_, err := p.NodeRPC("log/level", "underlay/requests", "debug")
		testkit.Must(t, errors.Join(err, pipe.SetReadDeadline(time.Now())))
		reading.Wait()
		Eventually(t, time.Minute, func() error {
			for range 500 {
				if _, err := p.Fetch("/" + strings.Repeat("x", 2000)); !isStatus(err, 404) {
					return fmt.Errorf("a request with a blocked log: %v", err)
				}
			}
			return p.hasMetric(`underlay_log_dropped_lines_total [1-9]`)
		})
		return func() {
			testkit.Must(t, pipe.SetReadDeadline(time.Time{}))
			read()
		}
	}
}
