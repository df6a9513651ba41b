package itest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

const (
	sharedDirs = 40
	directory  = "a directory" // its value in a ledger
)

// filesRun changes files through all peers. The final tree is the same on all peers. It has all
// acknowledged changes and no others, and of several clients that create the same directory one
// succeeds.
type filesRun struct {
	*ledger
	c       *Cluster
	created sync.Map    // shared directories with an acknowledged creation
	moves   [][3]string // source, target and content of moves with an unknown outcome
}

// filesClient changes files of its own, one after the other, and some shared ones.
type filesClient struct {
	*filesRun
	number int
	random *rand.Rand
}

func fileChanges(r *faultRun) workload {
	run := &filesRun{ledger: newLedger(r.t, testkit.Scaled(100, 910), oneByOne(readEntry)),
		c: r.Cluster}
	for i := range sharedDirs {
		run.watch(fmt.Sprint("/shared-", i))
	}
	for i := range testkit.Scaled(12, 100) {
		f := filesClient{run, i, rand.New(rand.NewPCG(r.seed, uint64(i)))}
		run.run(fmt.Sprint("client ", i), 100*time.Millisecond, f.step)
	}
	return run
}

// readEntry returns the content of a file, or whether a shared directory exists.
func readEntry(p *Peer, name string) (value string, err error) {
	if strings.HasPrefix(name, "/shared-") {
		value = directory
		_, err = p.RPC("files/stat", name)
	} else {
		value, err = p.ReadFile(name)
	}
	if refusedFile(err, "file does not exist") {
		return gone, nil
	}
	return value, err
}

func (r *filesRun) finish() {
	r.stop()
	Eventually(r.t, time.Minute, r.c.checkFilesHeld)
	r.expect(0, r.c.Peers...)
	for _, p := range r.c.Peers {
		for _, move := range r.moves {
			from, to, content := move[0], move[1], move[2]
			got, err := r.read(p, []string{from, to})
			if err != nil || got[from] == content && got[to] == content {
				r.t.Errorf("%s has both names of a move: %v, %v", p.Name, got, err)
			}
		}
	}
}

func (f filesClient) step(n int) error {
	own, content := fmt.Sprintf("/own/%d/%d", f.number, f.random.IntN(8)), fmt.Sprint(f.number, "-", n)
	switch f.random.IntN(10) {
	case 0:
		return f.mkdir(fmt.Sprint("/shared-", f.random.IntN(sharedDirs)))
	case 1:
		shared := fmt.Sprint("/both/", f.random.IntN(5))
		f.attempt(shared, content)
		return f.writeFile(shared, content)
	case 2:
		return f.remove(own)
	case 3, 4:
		return f.move(own, fmt.Sprintf("/own/%d/moved-%d", f.number, n))
	}
	defer f.readBack(own)
	return f.write(own, content, func() error { return f.writeFile(own, content) })
}

// try sends a request through one peer after the other until it connects. Kubo may refuse it only
// with the given error, which is then no failure.
func (f filesClient) try(refusal string, request func(*Peer) error) (refused bool, err error) {
	for attempt := f.random.IntN(3); ; attempt++ {
		err := request(f.c.Peers[attempt%3])
		if refusal != "" && refusedFile(err, refusal) {
			return true, nil
		}
		result, invalid := outcomeOf(err)
		if invalid != nil || refusedFile(err, "") {
			f.t.Errorf("client %d: %v", f.number, err)
		}
		if result != unsent {
			return false, err
		}
	}
}

// call is try for a command without a body.
func (f filesClient) call(refusal, command string, args ...string) (refused bool, err error) {
	return f.try(refusal, func(p *Peer) error { _, err := p.RPC(command, args...); return err })
}

// readBack checks files through a random peer, which may be down.
func (f filesClient) readBack(names ...string) {
	_ = f.check(f.c.Peers[f.random.IntN(3)], names...)
}

func (f filesClient) writeFile(name, content string) error {
	_, err := f.try("", func(p *Peer) error { return p.WriteFile(name, []byte(content)) })
	return err
}

func (f filesClient) remove(name string) error {
	before := f.possible(name)
	return f.write(name, gone, func() error {
		missing, err := f.call("file does not exist", "files/rm", name)
		fits := func(value string) bool { return (value == gone) == missing }
		if err == nil && !slices.ContainsFunc(before, fits) {
			f.t.Errorf("files/rm finds %s missing: %t, but it is one of %q", name, missing, before)
		}
		return err
	})
}

// move renames a file with a known content to an unused name.
func (f filesClient) move(from, to string) error {
	before := f.possible(from)
	if len(before) != 1 || before[0] == gone {
		return nil
	}
	left, arrived := f.attempt(from, gone), f.attempt(to, before[0])
	if _, err := f.call("", "files/mv", from, to); err != nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.moves = append(f.moves, [3]string{from, to, before[0]})
		return err
	}
	left()
	arrived()
	f.readBack(to, from)
	return nil
}

func (f filesClient) mkdir(name string) error {
	exists, err := f.call("file already exists", "files/mkdir", name)
	if exists {
		return nil
	}
	ack := f.attempt(name, directory)
	if err != nil {
		return err
	}
	ack()
	if _, again := f.created.LoadOrStore(name, true); again {
		f.t.Errorf("%s was created successfully twice", name)
	}
	return nil
}
