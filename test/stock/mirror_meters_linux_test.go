package stock

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// This file starts mirrors, and measures their peers from outside.

// fillTimeout bounds a wait for the content of an archive.
const fillTimeout = 5 * time.Minute

// homeCluster starts some peers behind one NAT.
func (im *imitation) homeCluster(size int, flags ...string) (peers []*machine) {
	im.atHome(func() { peers = im.cluster(size, flags...) })
	for _, p := range peers {
		p.awaitNodes(len(im.servers))
	}
	return peers
}

// volunteer starts a lone peer at home, whose mirror gets the given limit.
func (im *imitation) volunteer(source string, part, parts, limit int) *machine {
	return im.homeCluster(1, "--mirror", source, "--mirror-part", fmt.Sprint(part, "/", parts),
		"--storage-max", fmt.Sprint(limit*5/4, "B"))[0]
}

// startMirror starts a mirror, or a refresh if the peer has that mirror.
func (m *machine) startMirror(source string, limit int) {
	request, err := json.Marshal(api.MirrorRequest{Source: source, Max: fmt.Sprint(limit, "B")})
	testkit.Must(m.t, err)
	m.postBody("/mirrors", "application/json", bytes.NewReader(request))
}

// mirror returns the peer's only mirror. It is empty while the peer cannot show it.
func (m *machine) mirror() api.Mirror {
	testkit.Must(m.t, m.run.Check())
	var all []api.Mirror
	answer, err := m.request(http.MethodGet, "/mirrors", nil)
	if err != nil || json.Unmarshal(answer, &all) != nil || len(all) != 1 {
		return api.Mirror{}
	}
	return all[0]
}

// awaitMirror waits until the mirror has a state. It must keep its limit meanwhile.
func (m *machine) awaitMirror(state string) (got api.Mirror) {
	m.t.Helper()
	began := time.Now()
	itest.Eventually(m.t, fillTimeout, func() error {
		before := got.Problem
		if got = m.mirror(); got.Problem != before && got.Problem != "" {
			m.t.Logf("%s has a problem after %.0f s: %+v", m.name, time.Since(began).Seconds(), got)
		}
		if got.Held.Bytes+got.Dropped.Bytes > got.Max {
			m.t.Fatalf("the mirror exceeds its limit: %+v", got)
		}
		if got.State != state {
			return fmt.Errorf("%s has the mirror %+v, want the state %s", m.name, got, state)
		}
		return nil
	})
	m.awaitSettled()
	m.t.Logf("%s is %s after %.1f s: %+v", m.name, state, time.Since(began).Seconds(),
		got.MirrorTotals)
	return got
}

// metric returns the sum of all series of some metrics, which must exist.
func (m *machine) metric(names ...string) (sum int) {
	page, err := m.request(http.MethodGet, "/metrics", nil)
	testkit.Must(m.t, err)
	for _, name := range names {
		series := strings.Split(string(page), "\nunderlay_"+name)[1:]
		if len(series) == 0 {
			m.t.Fatalf("%s has no metric %s", m.name, name)
		}
		for _, rest := range series {
			line, _, _ := strings.Cut(rest, "\n")
			value, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			testkit.Must(m.t, err)
			sum += int(value)
		}
	}
	return sum
}

// settled reports whether the peer holds all pins that are allocated to it.
func (m *machine) settled() bool {
	return m.metric("pins_unsettled", "pins_queue_length", "pins_scanning") == 0
}

func (m *machine) awaitSettled() {
	m.t.Helper()
	m.awaitLong("all pins on "+m.name, m.settled)
}

// number returns a field of the response to a command.
func (m *machine) number(command, field string) int {
	m.t.Helper()
	answer, err := m.rpc(command)
	testkit.Must(m.t, err)
	var object map[string]any
	testkit.Must(m.t, json.Unmarshal(answer, &object))
	return int(object[field].(float64))
}

// pins returns the sorted CIDs of the pins of a type.
func (m *machine) pins(kind string) []string {
	cids := m.post("/api/v0/pin/ls?stream=true&type="+kind, nil, "Cid")
	slices.Sort(cids)
	return slices.Compact(cids)
}

// pinnedBytes returns the size of the distinct pinned blocks. The node must have all of them.
func (m *machine) pinnedBytes() (sum int) {
	for _, c := range m.pins("all") {
		sum += m.number("block/stat?offline=true&arg="+c, "Size")
	}
	return sum
}

// diskUsage returns the space that the whole data directory occupies.
func (m *machine) diskUsage() (sum int64) {
	_ = filepath.Walk(m.dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil { // files come and go
			sum += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return nil
	})
	return sum
}

// watchDisk returns a function that reports the largest growth of diskUsage from now on.
func (m *machine) watchDisk() (peak func() int) {
	var most atomic.Int64
	var watching sync.WaitGroup
	before := m.diskUsage()
	watching.Go(func() {
		for syncs.Sleep(m.t.Context(), 100*time.Millisecond) {
			most.Store(max(most.Load(), m.diskUsage()))
		}
	})
	m.t.Cleanup(watching.Wait)
	return func() int { return int(max(most.Load(), m.diskUsage()) - before) }
}

// awaitLong waits for a condition that is costly to check.
func (im *imitation) awaitLong(event string, ok func() bool) {
	im.t.Helper()
	itest.Eventually(im.t, fillTimeout, func() error {
		if !ok() {
			return fmt.Errorf("still waiting for %s", event)
		}
		return nil
	})
}

func (m *machine) bytesReceived() int { return contender{machines: []*machine{m}}.bytesReceived() }
