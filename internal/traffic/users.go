package traffic

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// tableSize bounds the entries of one table.
	tableSize = 1024
	// maxName bounds the length of a root's name, which a stranger chooses.
	maxName = 128
	// period is how long a set of tables is filled. Reports cover the current and the previous one.
	period = 24 * time.Hour
	// shards is how many senders can update the tables at once.
	shards = 4
)

// Usage lists the users of recent traffic, the largest first. The bytes of an entry are a lower
// bound if a table has overflowed.
type Usage struct {
	Since time.Time
	// Keys has the empty name for all traffic without a key.
	Keys, Clients, Roots []User
}

// User is a row of a table.
type User struct {
	Name  string
	Bytes uint64
}

// users has the tables of the largest users.
type users struct {
	sent   atomic.Uint64
	shards [shards]shard

	mu           sync.Mutex
	since, began time.Time // of the previous period and of the current one
}

type shard struct {
	mu                sync.Mutex
	current, previous tables
}

type tables struct {
	keys, roots table[string]
	clients     table[Client]
}

// table keeps the largest of any number of users, by the algorithm of Misra and Gries.
type table[K comparable] map[K]*entry

type entry struct {
	bytes  uint64
	weight uint64 // bytes, less the cuts of shrink
}

func (u *users) add(to *Recipient, bytes uint64) {
	u.sent.Add(bytes)
	s := u.lockShard()
	defer s.mu.Unlock()
	s.current.keys.add(to.Key, bytes, strings.Clone)
	s.current.clients.add(to.Client, bytes, func(c Client) Client { return c })
	if to.Root != "" { // the clone does not keep the request in memory
		s.current.roots.add(to.Root[:min(len(to.Root), maxName)], bytes, strings.Clone)
	}
}

// lockShard locks a free shard if there is one.
func (u *users) lockShard() *shard {
	for i := range u.shards {
		if u.shards[i].mu.TryLock() {
			return &u.shards[i]
		}
	}
	u.shards[0].mu.Lock()
	return &u.shards[0]
}

func (t *table[K]) add(name K, bytes uint64, clone func(K) K) {
	e := (*t)[name]
	if e == nil {
		if *t == nil {
			*t = make(table[K])
		}
		if len(*t) >= tableSize {
			t.shrink()
		}
		e = new(entry)
		(*t)[clone(name)] = e
	}
	e.bytes += bytes
	e.weight += bytes
}

// shrink subtracts the median from all weights, and so removes at least half of the entries.
func (t table[K]) shrink() {
	weights := make([]uint64, 0, len(t))
	for _, e := range t {
		weights = append(weights, e.weight)
	}
	slices.Sort(weights)
	median := weights[len(weights)/2]
	maps.DeleteFunc(t, func(_ K, e *entry) bool {
		e.weight -= min(e.weight, median)
		return e.weight == 0
	})
}

func (u *users) eachShard(f func(*shard)) {
	for i := range u.shards {
		s := &u.shards[i]
		s.mu.Lock()
		f(s)
		s.mu.Unlock()
	}
}

func (u *users) reset() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.since, u.began = time.Now(), time.Now()
	u.eachShard(func(s *shard) { s.current, s.previous = tables{}, tables{} })
}

// age begins a new period if the current one is over.
func (u *users) age() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if time.Since(u.began) >= period {
		u.since, u.began = u.began, time.Now()
		u.eachShard(func(s *shard) { s.current, s.previous = tables{}, s.current })
	}
}

func (u *users) usage(largest int) Usage {
	u.mu.Lock()
	defer u.mu.Unlock()
	keys, roots, clients := map[string]uint64{}, map[string]uint64{}, map[Client]uint64{}
	u.eachShard(func(s *shard) {
		for _, t := range []tables{s.current, s.previous} {
			t.keys.addTo(keys)
			t.roots.addTo(roots)
			t.clients.addTo(clients)
		}
	})
	same := func(name string) string { return name }
	return Usage{Since: u.since, Keys: ranked(keys, same, tableSize),
		Clients: ranked(clients, Client.String, largest), Roots: ranked(roots, same, largest)}
}

func (t table[K]) addTo(sums map[K]uint64) {
	for name, e := range t {
		sums[name] += e.bytes
	}
}

func ranked[K comparable](sums map[K]uint64, name func(K) string, most int) []User {
	all := make([]User, 0, len(sums))
	for k, bytes := range sums {
		all = append(all, User{name(k), bytes})
	}
	slices.SortFunc(all, func(a, b User) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Name, b.Name))
	})
	return all[:min(len(all), most)]
}
