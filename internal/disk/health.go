package disk

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/api"
)

const (
	// hangAfter is how long an operation may wait while the disk completes no write.
	hangAfter = 5500 * time.Millisecond
	// probeAfter is the stall from which probes tell a busy disk from a hung one.
	probeAfter = 1500 * time.Millisecond
	// probesToRecover is the number of probes that must pass after the last sign of a fault. The first
	// one may have begun during the fault.
	probesToRecover = 3
	probeFile       = "underlay-probe"
)

// volumeHealth is the judgement of one volume. Only the goroutine of the Watch calls its methods.
type volumeHealth struct {
	Volume
	name, dir    string
	patience     time.Duration
	probe        func() error
	deviceWrites func() uint64

	probing atomic.Bool
	passed  atomic.Uint64 // the number of probes that the disk has not refused

	stalled  time.Duration // a lower bound for the age of the oldest operation
	silent   time.Duration // the part of that time since the disk last completed a write
	progress uint64        // the completed writes at the last check of a stall

	fault     string // one of api's Fault constants, or ""
	recoverAt uint64 // the value of passed that ends the fault
}

// check updates the judgement. step is the time since the previous check.
func (h *volumeHealth) check(step time.Duration, log *slog.Logger) {
	h.measureStall(step)
	fault, cause := h.currentFault()
	switch {
	case fault != "":
		if fault != h.fault {
			log.Error("a volume does not work; check its disk", "volume", h.name, "directory", h.dir,
				"fault", fault, "error", cause)
		}
		h.fault, h.recoverAt = fault, h.passed.Load()+probesToRecover
	case h.fault != "" && h.stalled == 0 && h.passed.Load() >= h.recoverAt:
		h.fault = ""
		log.Info("a volume works again", "volume", h.name, "directory", h.dir)
	}
}

func (h *volumeHealth) measureStall(step time.Duration) {
	if older := 1 - h.current.Load(); h.running[older].Load() == 0 {
		h.current.Store(older)
		h.stalled, h.silent = 0, 0
		return
	}
	progress := h.passed.Load() + h.deviceWrites()
	h.silent += step
	if h.stalled > 0 && progress != h.progress {
		h.silent = 0
	}
	h.stalled += step
	h.progress = progress
}

// currentFault returns the fault that the volume has shown since the previous check, or "".
func (h *volumeHealth) currentFault() (fault string, cause error) {
	switch refusal := h.refusal.Swap(nil); {
	case h.silent > hangAfter, h.stalled > h.patience:
		return api.FaultHung, errors.New("a read, write or sync does not return")
	case h.gone.Load():
		return api.FaultGone, errors.New("its files cannot be found")
	case refusal != nil:
		return api.FaultReadOnly, *refusal
	}
	return "", nil
}

// probeIfDue starts a probe of a stalled or sick volume, unless one is running. It writes nothing
// into the empty mount point of a volume that is gone.
func (h *volumeHealth) probeIfDue(probes *sync.WaitGroup) {
	if h.fault == "" && h.stalled < probeAfter || h.gone.Load() || h.probing.Swap(true) {
		return
	}
	probes.Go(func() {
		defer h.probing.Store(false)
		if !isRefusal(h.Write(h.probe)) { // a full disk is not sick
			h.passed.Add(1)
		}
	})
}

// writeProbe writes, syncs and removes a small file in dir.
func writeProbe(dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, probeFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString("probe\n")
	return errors.Join(err, SyncData(file), file.Close(), os.Remove(file.Name()))
}
