package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/mirrors"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

// This file keeps the mirror that the setting mirror.source asks for.
//
// Promise: a setting is applied only when it has changed on this peer. A restart therefore undoes
// neither "underlay mirrors set" nor the settings of another member. The mirror is never removed.

const (
	volunteerMirror = "volunteer"      // the name of the mirror
	volunteerFile   = "volunteer.json" // has the volunteerState, in the data directory
)

// volunteerState has the settings that this peer has last applied to the mirror.
type volunteerState struct {
	SourceHash string `json:"source_hash"` // a URL may have credentials
	Part       string `json:"part"`
	StorageMax string `json:"storage_max"`
	Capacity   uint64 `json:"capacity"` // the bytes that StorageMax allowed then
	Limit      uint64 `json:"limit"`    // of the mirror; 0: the default
	Warned     bool   `json:"warned"`   // the log has said that the address becomes public
}

// checkMirrorSettings returns the faults of mirror.source and mirror.part.
func checkMirrorSettings(c config.Config) error {
	if !c.IsVolunteer() {
		return nil
	}
	check := func(setting string, r api.MirrorRequest) error {
		if err := mirrors.CheckRequest(r); err != nil {
			problem := fmt.Sprintf("invalid %v", err) // the error begins with the name of the field
			return &config.Fault{Setting: setting, Problem: problem, Source: c.Source(setting)}
		}
		return nil
	}
	return errors.Join(check("mirror.source", api.MirrorRequest{Source: string(c.Mirror.Source)}),
		check("mirror.part", api.MirrorRequest{Part: c.Mirror.Part}))
}

// serveVolunteer applies the settings to the mirror when the peer is ready, and after each reload.
func (d *daemon) serveVolunteer(ctx context.Context) error {
	ctx = authz.AsOperator(ctx)
	file := filepath.Join(d.conf.DataDir, volunteerFile)
	stored, err := readVolunteerState(file)
	if err != nil {
		d.logger.Warn("cannot read the mirror's earlier settings; applying its source and part again",
			"file", file, "error", err)
	}
	state := stored
	if d.conf.PublicNetwork && !state.Warned {
		d.logger.Warn("this machine's IP address becomes public: anybody can see that it holds " +
			"this archive")
		state.Warned = true
	}
	ctx, loop := loops.Start(ctx, "apply a volunteer's settings", loops.Long)
	defer loop.Stop()
	for loop.Begin(); d.insistOnMirror(ctx, &state); loop.Await(ctx, nil, d.reloaded) {
		if state != stored {
			data, _ := json.Marshal(state) // it has only plain fields
			if err := disk.WritePrivate(file, data); err != nil {
				d.logger.Warn("cannot save the mirror's settings; a restart applies them again",
					"error", err)
			} else {
				stored = state
			}
		}
	}
	return nil
}

// readVolunteerState returns the zero value at the first start.
func readVolunteerState(file string) (state volunteerState, err error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return state, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &state)
	}
	return state, err
}

// insistOnMirror retries applyMirrorSettings until it succeeds. It returns false if ctx ends first.
func (d *daemon) insistOnMirror(ctx context.Context, state *volunteerState) bool {
	failing := logging.Throttle{Logger: d.logger,
		FailureMessage:  "cannot apply the settings to the mirror; retrying",
		RecoveryMessage: "applied the settings to the mirror"}
	loop := loops.Of(ctx)
	const firstPause = 50 * time.Millisecond
	for waits, failures := 0, 0; ctx.Err() == nil; {
		if d.peer.Ready() != nil {
			loop.Skip()
			loop.Sleep(ctx, syncs.Backoff(firstPause, time.Second, waits), nil)
			waits++
			continue
		}
		err := d.applyMirrorSettings(ctx, state)
		if ctx.Err() == nil {
			failing.Record(err)
		}
		if err == nil {
			return true
		}
		loop.Fail(err)
		loop.Sleep(ctx, syncs.Backoff(firstPause, time.Minute, failures), nil)
		failures++
	}
	return false
}

// applyMirrorSettings creates the mirror, or applies the settings that differ from last. It updates
// last if it succeeds.
func (d *daemon) applyMirrorSettings(ctx context.Context, last *volunteerState) error {
	conf := *d.settings.current.Load()
	now := *last
	now.SourceHash = fmt.Sprintf("%x", sha256.Sum256([]byte(conf.Mirror.Source)))
	now.Part = conf.Mirror.Part
	m, err := d.mirrors.Get(ctx, volunteerMirror)
	missing := httperr.Status(err) == http.StatusNotFound
	switch {
	case missing:
		if err := d.checkColdRoom(ctx); err != nil {
			return err
		}
	case err != nil:
		return err
	case m.State == api.MirrorRemoving:
		return errors.New("its removal has not finished")
	case m.Account != "":
		return fmt.Errorf("the mirror %q belongs to an account; remove it", m.Name)
	}
	var request api.MirrorRequest
	if missing || now.SourceHash != last.SourceHash {
		request.Source = string(conf.Mirror.Source)
	}
	if missing || now.Part != last.Part {
		request.Part = cmp.Or(now.Part, "random")
	}
	own := m.Held.Bytes + m.Dropped.Bytes
	if missing {
		own = last.Limit // the pieces of a removed mirror may not count as free space yet
	}
	now.Limit = cmp.Or(m.Max, last.Limit)
	if err := d.followStorageMax(ctx, conf, own, &now); err != nil {
		return err
	}
	if now.Limit != m.Max {
		request.Max = strconv.FormatUint(now.Limit, 10)
	}
	if missing {
		request.Name = volunteerMirror
		m, err = d.mirrors.Start(ctx, request, true)
	} else if request != (api.MirrorRequest{}) {
		m, err = d.mirrors.Change(ctx, volunteerMirror, request, true)
	}
	if err != nil {
		return err
	}
	now.Limit = m.Max
	*last = now
	d.logger.Info("mirroring as a volunteer", "source", m.Source, "part", cmp.Or(m.Part, "random"),
		"limit", human.Size(m.Max), "held", human.Size(m.Held.Bytes))
	return nil
}

// followStorageMax updates a state and its limit if storage.max has changed, or storage.cold_max
// where that applies. own are the bytes of the mirror's pieces.
func (d *daemon) followStorageMax(ctx context.Context, conf config.Config, own uint64,
	s *volunteerState) error {
	setting, most := conf.Storage.Max, tuning(conf).Space.Max
	if conf.Storage.Cold != "" {
		setting, most = conf.Storage.ColdMax, tuning(conf).Space.Cold
	}
	if setting == s.StorageMax {
		return nil
	}
	vitals, err := d.peer.Vitals(ctx)
	if err != nil {
		return err
	}
	members, err := d.peer.MemberNames(ctx)
	if err != nil {
		return err
	}
	space := vitals.Space()
	capacity := space.Used + space.Free
	if most > 0 { // the peer may hold more than that
		capacity = min(capacity, uint64(most))
	}
	// One member's capacity says nothing about the room of a larger cluster.
	if len(members) == 1 && s.StorageMax != "" && capacity != s.Capacity {
		s.Limit = s.resizedLimit(capacity, own, space)
	}
	s.StorageMax, s.Capacity = setting, capacity
	return nil
}

// resizedLimit returns the limit for a new capacity: four fifths of the space that other content
// leaves. The other content is an estimate, so the limit moves only in the capacity's direction.
func (s volunteerState) resizedLimit(capacity, own uint64, space api.DiskVitals) uint64 {
	const smallestLimit = 1 << 10
	others := space.Used - min(space.Used, space.Garbage+own)
	limit := max(smallestLimit, (capacity-min(capacity, others))/5*4)
	if capacity > s.Capacity {
		return max(s.Limit, limit)
	}
	return min(s.Limit, limit)
}
