package syncs

import "sync"

// Gate counts work in progress. Its zero value is open. Any goroutine may use it.
type Gate struct {
	mu     sync.Mutex
	shut   bool
	inside sync.WaitGroup
}

// Enter reports whether work may start. If so, the caller must call Leave.
func (g *Gate) Enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.shut {
		g.inside.Add(1)
	}
	return !g.shut
}

// Leave marks the work admitted by Enter as done.
func (g *Gate) Leave() { g.inside.Done() }

// Go runs f in a goroutine that Close waits for. It reports whether the gate was open.
func (g *Gate) Go(f func()) bool {
	open := g.Enter()
	if open {
		go func() {
			defer g.Leave()
			f()
		}()
	}
	return open
}

// Shut refuses further work.
func (g *Gate) Shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = true
}

// Close refuses further work and waits for the running work. It may be called twice.
func (g *Gate) Close() {
	g.Shut()
	g.inside.Wait()
}
