package itest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// gone stands for the content of a file that does not exist.
const gone = ""

// filesClient changes files of its own, one after the other, and records their possible contents.
type filesClient struct {
	run     *filesRun
	number  int
	random  *rand.Rand
	files   map[string][]string  // possible contents by name; several after an unknown outcome
	moves   map[string][2]string // moves with an unknown outcome, by content
	failure error                // of the current step
}

// filesRun changes files through all peers. The final tree is the same on all peers. It has all
// acknowledged changes and no others, and of several clients that create the same directory one
// succeeds.
type filesRun struct {
	*clients
	c       *Cluster
	people  []*filesClient
	created map[string]int             // acknowledged creations of shared directories
	unsure  map[string]bool            // shared directories with a creation of unknown outcome
	shared  map[string]map[string]bool // contents that clients have written to shared files
}

func fileChanges(r *trial) workload {
	run := &filesRun{clients: newClients(r.t, scaled(100, 910)), c: r.Cluster,
		created: make(map[string]int), unsure: make(map[string]bool),
		shared: make(map[string]map[string]bool)}
	for i := range scaled(12, 100) {
		f := &filesClient{run: run, number: i, random: rand.New(rand.NewPCG(r.seed, uint64(i))),
			files: make(map[string][]string), moves: make(map[string][2]string)}
		run.people = append(run.people, f)
		run.run(fmt.Sprint("client ", i), 100*time.Millisecond, f.step)
	}
	return run
}

func (r *filesRun) finish() {
	r.stop()
	Eventually(r.t, time.Minute, r.c.checkFilesHeld)
	for _, p := range r.c.Peers {
		r.check(p)
	}
}

func (f *filesClient) step(n int) error {
	f.failure = nil
	switch f.random.IntN(10) {
	case 0:
		f.makeShared()
	case 1:
		f.writeShared(n)
	case 2:
		f.remove()
	case 3, 4:
		f.move(n)
	default:
		f.write(n)
	}
	return f.failure
}

func (f *filesClient) name() string {
	return fmt.Sprintf("/own/%d/%d", f.number, f.random.IntN(8))
}

// try sends an operation through one peer after the other until it connects. The outcome is absent
// if kubo refuses the operation with the given error.
func (f *filesClient) try(refusal string, do func(*Peer) error) outcome {
	for attempt := f.random.IntN(3); ; attempt++ {
		err := do(f.run.c.Peers[attempt%3])
		if refusal != "" && refusedFile(err, refusal) {
			return absent
		}
		if refusedFile(err, "") {
			f.run.t.Errorf("client %d: %v", f.number, err)
			return unknown
		}
		learned, invalid := outcomeOf(err)
		if invalid != nil {
			f.run.t.Errorf("client %d: %v", f.number, invalid)
		}
		if learned != unsent {
			f.failure = err
			return learned
		}
	}
}

func (f *filesClient) write(n int) {
	name, content := f.name(), fmt.Sprintf("%d-%d", f.number, n)
	switch f.try("", func(p *Peer) error { return p.WriteFile(name, []byte(content)) }) {
	case done:
		f.files[name] = []string{content}
		f.read(name)
	default:
		f.files[name] = append(f.may(name), content)
	}
}

// may returns the possible contents of a file.
func (f *filesClient) may(name string) []string {
	if held, ok := f.files[name]; ok {
		return slices.Clone(held)
	}
	return []string{gone}
}

// read checks the content of a file through a random peer.
func (f *filesClient) read(name string) {
	p := f.run.c.Peers[f.random.IntN(3)]
	got, err := p.ReadFile(name)
	if refusedFile(err, "file does not exist") {
		got, err = gone, nil
	}
	if err == nil && !slices.Contains(f.may(name), got) {
		f.run.t.Errorf("client %d: %s through %s is %q, want one of %q", f.number, name, p.Name, got,
			f.may(name))
	}
}

func (f *filesClient) remove() {
	name := f.name()
	learned := f.try("file does not exist", func(p *Peer) error {
		_, err := p.RPC("files/rm", name)
		return err
	})
	held := f.may(name)
	switch {
	case learned == unknown:
		f.files[name] = append(held, gone)
		return
	case learned == done && slices.Equal(held, []string{gone}):
		f.run.t.Errorf("client %d has removed %s, which did not exist", f.number, name)
	case learned == absent && !slices.Contains(held, gone):
		f.run.t.Errorf("client %d: %s does not exist, want one of %q", f.number, name, held)
	}
	f.files[name] = []string{gone}
}

// move renames a file with a known content to an unused name.
func (f *filesClient) move(n int) {
	name, to := f.name(), fmt.Sprintf("/own/%d/moved-%d", f.number, n)
	held := f.may(name)
	if len(held) != 1 || held[0] == gone {
		return
	}
	switch f.try("", func(p *Peer) error { _, err := p.RPC("files/mv", name, to); return err }) {
	case done:
		f.files[to], f.files[name] = held, []string{gone}
		f.read(to)
		f.read(name)
	default:
		f.files[to], f.files[name] = []string{held[0], gone}, []string{held[0], gone}
		f.moves[held[0]] = [2]string{name, to}
	}
}

func (f *filesClient) makeShared() {
	name := fmt.Sprintf("/shared-%d", f.random.IntN(40))
	learned := f.try("file already exists", func(p *Peer) error {
		_, err := p.RPC("files/mkdir", name)
		return err
	})
	f.run.mu.Lock()
	defer f.run.mu.Unlock()
	switch learned {
	case done:
		f.run.created[name]++
	case unknown:
		f.run.unsure[name] = true
	}
}

func (f *filesClient) writeShared(n int) {
	name, content := fmt.Sprintf("/both/%d", f.random.IntN(5)),
		fmt.Sprintf("%d-%d-shared", f.number, n)
	f.run.mu.Lock()
	if f.run.shared[name] == nil {
		f.run.shared[name] = make(map[string]bool)
	}
	f.run.shared[name][content] = true
	f.run.mu.Unlock()
	f.try("", func(p *Peer) error { return p.WriteFile(name, []byte(content)) })
}

// check compares the tree of a peer with the records of the clients.
func (r *filesRun) check(p *Peer) {
	r.t.Helper()
	for _, f := range r.people {
		now := make(map[string]string)
		for _, name := range slices.Sorted(maps.Keys(f.files)) {
			got, err := p.ReadFile(name)
			if refusedFile(err, "file does not exist") {
				got, err = gone, nil
			}
			if err != nil || !slices.Contains(f.files[name], got) {
				r.t.Errorf("%s on %s is %q, %v, want one of %q", name, p.Name, got, err, f.files[name])
			}
			now[name] = got
		}
		for content, move := range f.moves {
			if now[move[0]] == content && now[move[1]] == content {
				r.t.Errorf("%s has both names of a move from %s to %s", p.Name, move[0], move[1])
			}
		}
	}
	for name, n := range r.created {
		if n > 1 {
			r.t.Errorf("%s was created successfully %d times, want once", name, n)
		}
		if _, err := p.RPC("files/stat", name); n == 1 && err != nil {
			r.t.Errorf("%s lacks the created directory %s: %v", p.Name, name, err)
		}
	}
	for name, tried := range r.shared {
		got, err := p.ReadFile(name)
		if err != nil && !refusedFile(err, "file does not exist") || err == nil && !tried[got] {
			r.t.Errorf("%s on %s is %q, %v, which no client has written", name, p.Name, got, err)
		}
	}
	list, err := p.RPC("files/ls", "/")
	if err != nil {
		r.t.Error(err)
	}
	for i := range 40 {
		name := fmt.Sprintf("/shared-%d", i)
		if strings.Contains(list, fmt.Sprintf("%q", name[1:])) && r.created[name] == 0 &&
			!r.unsure[name] {
			r.t.Errorf("%s has %s, which no client has created", p.Name, name)
		}
	}
}
