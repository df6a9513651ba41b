package console

import (
	"context"
	"slices"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins"
)

const (
	// projectsTimeout limits the time to compute the sizes of all projects.
	projectsTimeout = 1500 * time.Millisecond
	// projectsCacheFactor is how long the projects' sizes stay cached, as a multiple of the time it
	// took to compute them.
	projectsCacheFactor = 20
	// projectsShown is how many projects a page shows before the user expands the rest.
	projectsShown = 8
	// sizesChunk is how many pins have their sizes looked up at a time.
	sizesChunk = 1000
)

// projects lists all projects by name. A project is a group of pins with the same value for the
// metadata key "project".
type projects struct {
	All  []projectData
	More bool // the scan was cut short, so projects may be missing and the last one incomplete
}

// First returns the projects that a page shows initially.
func (p projects) First() []projectData { return p.All[:min(projectsShown, len(p.All))] }

// Rest returns the projects that a page collapses.
func (p projects) Rest() []projectData { return p.All[min(projectsShown, len(p.All)):] }

// projectData is a project with its size.
type projectData struct {
	Name, Page string
	Pins       int
	Bytes      uint64
	AtLeast    bool // the sizes of some pins are unknown, so Bytes is a lower bound
}

// Size returns the size of the project in words.
func (p projectData) Size() string {
	switch {
	case p.AtLeast && p.Bytes == 0:
		return "size unknown"
	case p.AtLeast:
		return "more than " + human.Size(p.Bytes)
	}
	return human.Size(p.Bytes)
}

// projectCache computes the sizes of the projects. It caches the result for projectsCacheFactor
// times the duration of the computation. It is safe for concurrent use.
type projectCache struct {
	pins     pinStore
	contents ContentsFunc

	mu      sync.Mutex // held while the sizes of the projects are computed
	last    projects
	expires time.Time
}

func (pc *projectCache) listProjects(ctx context.Context) (projects, error) {
	pc.mu.Lock()
	defer pc.mu.Unlock()
	begin := time.Now()
	if begin.Before(pc.expires) {
		return pc.last, nil
	}
	found, err := pc.sumProjects(ctx)
	if err == nil {
		pc.last = found
		pc.expires = time.Now().Add(projectsCacheFactor * time.Since(begin))
	}
	return found, err
}

// sumProjects scans the pins of all projects. It stops after projectsTimeout.
func (pc *projectCache) sumProjects(ctx context.Context) (p projects, err error) {
	var cids []clusterapi.Cid
	var of []int // for each CID in cids, the index of its project in p.All
	q := pins.Query{Meta: map[string]string{projectKey: ""}, Stop: stopAfter(projectsTimeout)}
	span, err := pins.EachMatch(ctx, pc.pins, q, pins.Unchanged, func(pin clusterapi.Pin) error {
		name := pin.Metadata[projectKey]
		if n := len(p.All); n == 0 || p.All[n-1].Name != name {
			p.All = append(p.All, projectData{Name: name, Page: pinSearch{Project: name}.url()})
		}
		p.All[len(p.All)-1].Pins++
		cids = append(cids, pin.Cid)
		of = append(of, len(p.All)-1)
		return nil
	})
	if err != nil {
		return p, err
	}
	p.More = span.Next != ""
	for begin := 0; begin < len(cids); begin += sizesChunk {
		page := cids[begin:min(begin+sizesChunk, len(cids))]
		if q.Stop(0) {
			for _, i := range slices.Compact(of[begin:]) {
				p.All[i].AtLeast = true
			}
			break
		}
		about := pc.contents(ctx, page)
		for i, cid := range page {
			known, ok := about[cid]
			project := &p.All[of[begin+i]]
			project.Bytes += known.Bytes
			project.AtLeast = project.AtLeast || !ok
		}
	}
	return p, nil
}
