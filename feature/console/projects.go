package console

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins"
)

const (
	// projectsTimeout limits the time to sum up the projects.
	projectsTimeout = 1500 * time.Millisecond
	// projectsCached is how long the sums are cached, as a multiple of the time they took.
	projectsCached = 20
	// projectsShown is how many projects a page shows before the user expands the rest.
	projectsShown = 8
	// sizesChunk is how many pins have their sizes looked up at a time.
	sizesChunk = 1000
)

// projects are all groups of pins with the same project label, by name.
type projects struct {
	All  []projectData
	More bool // the scan was incomplete: there may be more projects, or pins in the last one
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
	AtLeast    bool // some sizes are unknown, so the project is larger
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

// projectCache keeps the sums of the projects, so that scans take at most a twentieth of the time.
type projectCache struct {
	mu    sync.Mutex // held during a scan
	last  projects
	until time.Time
}

func (c *Console) listProjects(ctx context.Context) (projects, error) {
	l := &c.projects
	l.mu.Lock()
	defer l.mu.Unlock()
	begin := time.Now()
	if begin.Before(l.until) {
		return l.last, nil
	}
	found, err := c.sumProjects(ctx)
	if err == nil {
		l.last = found
		l.until = time.Now().Add(projectsCached * time.Since(begin))
	}
	return found, err
}

// sumProjects scans the pins of all projects. It stops after projectsTimeout.
func (c *Console) sumProjects(ctx context.Context) (p projects, err error) {
	var cids []api.Cid
	var of []int // the project of each CID
	q := pins.Query{Meta: map[string]string{projectKey: ""}, Stop: stopAfter(projectsTimeout)}
	span, err := pins.EachMatch(ctx, c.o.Pins, q, pins.Unchanged, func(pin api.Pin) error {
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
		about := c.o.Contents(ctx, page)
		for i, cid := range page {
			known, ok := about[cid]
			project := &p.All[of[begin+i]]
			project.Bytes += known.Bytes
			project.AtLeast = project.AtLeast || !ok
		}
	}
	return p, nil
}
