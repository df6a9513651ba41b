package policy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/weburl"
)

// Options are the sources of denylists. All may be zero: then only [Policy.SetEntries] denies
// content.
type Options struct {
	// Dirs are directories with the operator's lists, files *.deny. They need not exist.
	Dirs []string
	// URLs are lists that are fetched every Interval; 0: an hour.
	URLs     []weburl.URL
	Interval time.Duration
	// CopyDir is the directory for copies of the lists, used at startup if a list cannot be fetched or
	// read. It is created when needed.
	CopyDir string
	// Status is the status of denied content whose rule has none: 410 or 451; 0: 410.
	Status int
	// Changed is called with the cache tags of the rules that lists have gained or lost, once that is
	// in force. Open reports how the files differ from their copies. A new peer, which has no CopyDir
	// yet, does not report the lists that it gets at once, or each would empty the CDN. Replace
	// ignores Changed.
	Changed func(tags []string)

	Client *http.Client // fetches the lists; nil: a default client
	Logger *slog.Logger // nil discards
}

const (
	defaultInterval = time.Hour
	// scanEvery is the interval at which a directory is checked. A file is read when two checks in a
	// row have found it unchanged.
	scanEvery = time.Second
)

// Policy decides which content is denied. Any goroutine may use it.
type Policy struct {
	log  *slog.Logger
	next chan Options // new sources for Serve

	changed func(tags []string) // may be nil
	isNew   bool                // see Options.Changed

	mu            sync.Mutex // held while the rules change
	status        int
	dirs          []*directory
	subscriptions []*subscription
	entries       []*list // the cluster's own list, if any
	rules         atomic.Pointer[rules]

	refusals atomic.Uint64
}

// Open reads the lists in the directories, and the copies of fetched ones. It omits and logs lists
// that cannot be read. [Policy.Serve] keeps the lists up to date.
func Open(o Options) *Policy {
	p := &Policy{log: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)), next: make(chan Options, 1)}
	p.changed = o.Changed
	p.rules.Store(&rules{})
	if o.Changed != nil && wasUsed(o.CopyDir) {
		p.loadSources(o, p.report)
	} else {
		p.isNew = true
		p.loadSources(o, nil)
	}
	return p
}

// Replace makes Serve use other sources and fetch their lists immediately. Until the lists are
// read, the previous rules stay in force. Only one goroutine at a time may call it.
func (p *Policy) Replace(o Options) {
	select {
	case <-p.next: // Serve has not read it yet
	default:
	}
	p.next <- o
}

// loadSources reads the sources and puts their rules into force. onDiff, if set, gets the copy and
// the list of each file that differs from its copy.
func (p *Policy) loadSources(o Options, onDiff func(before, after []*list)) {
	o.Logger = p.log
	o.Client = cmp.Or(o.Client, newClient())
	o.Status = cmp.Or(o.Status, http.StatusGone)
	o.Interval = cmp.Or(o.Interval, defaultInterval)
	var dirs []*directory
	for _, path := range o.Dirs {
		d := newDirectory(path, o)
		d.onDiff = onDiff
		d.scan(true)
		d.onDiff = nil
		dirs = append(dirs, d)
	}
	var fetched []*subscription
	for _, url := range o.URLs {
		s := newSubscription(url, o)
		s.load()
		fetched = append(fetched, s)
	}
	p.mu.Lock()
	p.dirs = dirs
	p.subscriptions = fetched
	p.status = o.Status
	p.mu.Unlock()
	p.rebuildRules()
}

// Serve keeps the lists up to date until ctx ends, and then returns nil.
func (p *Policy) Serve(ctx context.Context) error {
	for isNew := p.isNew; ; isNew = false {
		stop := p.pollSources(ctx, isNew)
		select {
		case o := <-p.next:
			stop()
			before := p.lists()
			p.loadSources(o, nil)
			p.report(before, p.lists())
		case <-ctx.Done():
			stop()
			return nil
		}
	}
}

// pollSources polls the current sources until stop is called. Only Serve changes the sources.
// With isNew, the first check of each source reports nothing.
func (p *Policy) pollSources(ctx context.Context, isNew bool) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	poll := func(name loops.Name, lists func() []*list,
		check func(context.Context) (changed bool, next time.Duration)) {
		ctx, loop := loops.Start(ctx, name, loops.Quick)
		defer loop.Stop()
		loop.Begin()
		for quiet := isNew; ctx.Err() == nil; quiet = false {
			before := lists()
			changed, next := check(ctx)
			if changed {
				p.rebuildRules()
			}
			if changed && !quiet {
				p.report(before, lists())
			}
			loop.Sleep(ctx, next, nil)
		}
	}
	for _, d := range p.dirs {
		running.Go(func() {
			poll("scan the folders of denylists", func() []*list { return d.result.Load().lists },
				func(context.Context) (bool, time.Duration) {
					return d.scan(false), syncs.UntilTick(scanEvery)
				})
		})
	}
	for _, s := range p.subscriptions {
		running.Go(func() {
			poll("fetch denylists", func() []*list { return []*list{s.list.Load()} }, s.refresh)
		})
	}
	return func() { cancel(); running.Wait() }
}

// lists returns the lists of the directories and the URLs. The caller is Serve, or holds mu.
func (p *Policy) lists() (lists []*list) {
	for _, d := range p.dirs {
		lists = append(lists, d.result.Load().lists...)
	}
	for _, s := range p.subscriptions {
		if l := s.list.Load(); l != nil {
			lists = append(lists, l)
		}
	}
	return lists
}

// rebuildRules puts the current lists of all sources into force.
func (p *Policy) rebuildRules() {
	p.mu.Lock()
	defer p.mu.Unlock()
	lists := slices.Concat(p.entries, p.lists())
	next := &rules{lists: lists, status: p.status, generation: p.rules.Load().generation + 1}
	p.rules.Store(next)
	size := 0
	for _, l := range lists {
		size += l.size
	}
	p.log.Debug("denylists in force", "lists", len(lists), "rules", size, "generation",
		next.generation)
}

// Generation changes whenever the active rules change. A response cache must read it before
// requesting a response, and store it with that response. If the generation has changed, the
// response may contain denied content and must not be used.
func (p *Policy) Generation() uint64 { return p.rules.Load().generation }

// Refusals returns how many paths, names and blocks were refused since Open. One request may count
// more than once.
func (p *Policy) Refusals() uint64 { return p.refusals.Load() }

// Faults returns the number of invalid denylist lines, plus the number of files that cannot be
// read.
func (p *Policy) Faults() (n int) {
	for _, l := range p.rules.Load().lists {
		n += l.faults
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range p.dirs {
		n += d.result.Load().broken
	}
	return n
}

// Path returns the result for a content path: /ipfs/CID or /ipns/NAME, with or without a path
// below. It does no lookups, so it does not know the target of the path; see [Policy.Names].
func (p *Policy) Path(of path.Path) Result { return p.rules.Load().path(of) }

// Block returns the result for a block, whichever path leads to it.
func (p *Policy) Block(c cid.Cid) Result { return p.rules.Load().block(c) }

// Entry is a rule of the cluster's own list.
type Entry struct {
	Rule   string // /ipfs/CID[/PATH], /ipns/NAME[/PATH] or //HASH
	Status int    // 0: Options.Status
}

// SetEntries replaces the cluster's own list. It has precedence over all others: no other list can
// exempt its content, and a denied path includes everything below it. The error names invalid
// entries. The others still take effect.
func (p *Policy) SetEntries(entries []Entry) error {
	var next []*list
	l, err := readEntries(entries)
	if l != nil && l.size > 0 {
		next = []*list{l}
	}
	p.mu.Lock()
	p.entries = next
	p.mu.Unlock()
	p.rebuildRules()
	if err != nil {
		return fmt.Errorf("apply the cluster's denylist: %w", err)
	}
	return nil
}
