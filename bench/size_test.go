package bench

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Environment variables of BenchmarkSize. All but the last are lists with commas.
const (
	blocksVariable  = "BENCH_BLOCKS"  // pinned blocks
	cidsVariable    = "BENCH_CIDS"    // CID versions
	shapesVariable  = "BENCH_SHAPES"  // root: one pin; pins: one for each file
	programVariable = "BENCH_PROGRAM" // the path of another underlay, such as an earlier release
)

// allWork is the default of workVariable. stock-fetch is the fetch of kubo, which is slow.
const allWork = "gc,writes,restart,backup,fetch,stock-fetch"

// store is a node of either side that is filled with content.
type store interface {
	fill(*content)
	// pin makes these CIDs the only pins of the content.
	pin(cids []string)
	// litter stores unreferenced blocks.
	litter(blockSource)
	// restart returns when the node can work again. The first duration ends when it serves requests.
	restart() (ready, checked time.Duration)
	// collect runs repo/gc, and returns the number of removed blocks.
	collect() (int, error)
	// leafFiles returns files that have only leaves: all such files, or a fair sample.
	leafFiles() []string
	// writeURLs returns the RPC APIs of the node, and of another peer if there is one.
	writeURLs() []string
	// fetch makes a new node fetch all pins. It calls started with its process.
	fetch(started func(pid int), done func())
	pid() int
}

// filledStore is a side with content.
type filledStore struct {
	*side
	store
	b       *testing.B
	content *content
	table   *table
	rounds  uint64 // of garbage so far
}

// BenchmarkSize measures a peer with many small blocks beside kubo. Each side is filled once for
// each number of blocks and CID version, and only one side runs at a time.
func BenchmarkSize(b *testing.B) {
	work := listSetting(b, workVariable, allWork)
	shapes := listSetting(b, shapesVariable, "root,pins")
	sides := listSetting(b, sidesVariable, "stock,underlay")
	limitMemory(b)
	loadPlugins(b)
	for field := range strings.SplitSeq(setting(blocksVariable, "200000,2000000"), ",") {
		blocks, err := strconv.Atoi(field)
		if err != nil || blocks < garbageShare*fileBlocks {
			b.Fatalf("%s: got %q, want at least %d", blocksVariable, field, garbageShare*fileBlocks)
		}
		for _, version := range listSetting(b, cidsVariable, "0,1") {
			tables := map[string]*table{"root": newTable(), "pins": newTable()}
			for _, name := range sides {
				b.Run(fmt.Sprintf("%s/v%s/%s", field, version, name), func(b *testing.B) {
					f := startFilled(b, name, &content{files: blocks / fileBlocks, raw: version == "1"})
					for _, shape := range shapes {
						f.table = tables[shape]
						f.measure(shape, work)
					}
					b.ReportMetric(0, "ns/op") // hides a meaningless figure
				})
			}
			for _, shape := range shapes {
				fmt.Printf("\n### %d blocks, CIDv%s, as %s\n\n%s\n", blocks, version, shape,
					tables[shape].markdown())
			}
		}
	}
}

// listSetting returns the values of a variable. They must be among those of its default.
func listSetting(b *testing.B, name, all string) []string {
	b.Helper()
	chosen := strings.Split(setting(name, all), ",")
	for _, value := range chosen {
		if !slices.Contains(strings.Split(all, ","), value) {
			b.Fatalf("%s: got %q, want some of %s", name, value, all)
		}
	}
	return chosen
}

func startFilled(b *testing.B, name string, c *content) *filledStore {
	f := &filledStore{side: &side{name: name, client: newClient()}, b: b, content: c}
	if name == "stock" {
		f.store = newStockStore(b, f.side)
	} else {
		f.store = newOurStore(b, f.side)
	}
	f.step("fill", func() { f.fill(c) })
	return f
}

// step prints how long a part of the run has taken, at once.
func (f *filledStore) step(what string, do func()) {
	began := time.Now()
	do()
	fmt.Printf("%s: %s: %.1f s\n", f.b.Name(), what, time.Since(began).Seconds())
}

func (f *filledStore) note(what, format string, value float64) {
	f.table.add(f.side, what, format, true, value)
	fmt.Printf("%s: %s: "+format+"\n", f.b.Name(), what, value) // a later failure loses nothing
}

func (f *filledStore) measure(shape string, work []string) {
	f.step("pin as "+shape, func() {
		if shape == "root" {
			f.store.litter(f.content.eachFolder) // a collection under the other shape removes them
			f.store.pin([]string{f.content.root()})
		} else {
			f.store.pin(f.content.fileCIDs())
		}
	})
	measurements := map[string]func(){"gc": f.measureCollection, "writes": f.measureWrites,
		"restart": f.measureRestart}
	if o, ok := f.store.(*ourStore); ok {
		measurements["backup"] = func() { f.measureBackup(o) }
		measurements["fetch"] = f.measureFetch
	} else {
		measurements["stock-fetch"] = f.measureFetch
	}
	for _, name := range work {
		if do := measurements[name]; do != nil {
			f.step(name, do)
		}
	}
}

// addGarbage stores new unreferenced blocks, and returns their number.
func (f *filledStore) addGarbage() int {
	f.rounds++
	garbage := &content{files: f.content.files / garbageShare, raw: f.content.raw, seed: f.rounds}
	f.litter(garbage.eachLeaf)
	return garbage.leaves()
}

func (f *filledStore) measureRestart() {
	ready, checked := f.restart()
	f.note("restart until it serves requests, s", "%.2f", ready.Seconds())
	f.note("restart until it has checked its pins, s", "%.2f", checked.Seconds())
}

// measureCollection and the other measurements of memory begin with a new process, which has
// nothing left from earlier work.
func (f *filledStore) measureCollection() {
	garbage := f.addGarbage()
	f.restart()
	leaves := evict(f.b, f.leafFiles())
	peak, before, began := watchMemory(f.b, f.pid()), bytesRead(f.b, f.pid()), time.Now()
	removed, err := f.collect()
	took := time.Since(began)
	if err != nil || removed < garbage {
		f.b.Fatalf("repo/gc has removed %d blocks, want at least %d: %v", removed, garbage, err)
	}
	f.note("collection: s", "%.2f", took.Seconds())
	f.note("collection: MiB read", "%.1f", float64(bytesRead(f.b, f.pid())-before)/(1<<20))
	f.note("collection: MiB of leaves read", "%.1f",
		leaves.readShare(f.b)*float64(f.content.leaves()*blockSize)/(1<<20))
	f.note("collection: peak memory, MiB", "%.0f", peak())
}

func (f *filledStore) measureBackup(o *ourStore) {
	f.restart()
	peak, began := watchMemory(f.b, f.pid()), time.Now()
	o.backUp()
	f.note("first backup: s", "%.1f", time.Since(began).Seconds())
	f.note("first backup: peak memory, MiB", "%.0f", peak())
	o.removeBackups()
}

func (f *filledStore) measureFetch() {
	var peak func() float64
	var pid int
	began := time.Now()
	f.fetch(func(started int) { pid, peak = started, watchMemory(f.b, started) }, func() {
		f.note("fetch by a new peer: s", "%.1f", time.Since(began).Seconds())
		f.note("fetch by a new peer: its CPU, s", "%.1f", cpuTime(f.b, []int{pid}).Seconds())
		f.note("fetch by a new peer: peak memory, MiB", "%.0f", peak())
	})
}

// BenchmarkJoin measures the third peer of a cluster, as after a replacement. Each pin is one small
// block.
func BenchmarkJoin(b *testing.B) {
	pins := intSetting(b, existingVariable, 100000)
	limitMemory(b)
	f := &filledStore{side: &side{name: "underlay", client: newClient()}, b: b, table: newTable()}
	o := newOurStore(b, f.side)
	f.store = o
	f.step("fill", func() {
		var cids []string
		f.litter(func(put blockSink) {
			for n := range pins {
				leaf := (&content{raw: true}).leaf(n)
				cids = append(cids, leaf.Cid().String())
				put(leaf)
			}
		})
		o.pin(cids)
		o.awaitPins(o.join(), pins)
	})
	f.measureFetch()
	fmt.Printf("\n### A peer joins, %d pins\n\n%s\n", pins, f.table.markdown())
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}
