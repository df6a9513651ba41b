// Package storetest is a stand-in for the providers of S3: one bucket in memory, with the quirks of
// a [Provider] and with faults that a test switches. It checks signatures and checksums. Any
// goroutine may call the methods of a [Store], also while requests run.
//
// Start reading at [Start].
package storetest

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

// The only bucket of a store, and the key that a new store accepts.
const (
	Bucket = "bucket"
	Key    = "key"
	Secret = "secret"
)

// ProxiedURL is the endpoint for clients whose HTTP_PROXY is [Store.URL]. Programs use no proxy for
// loopback, and this name never resolves.
const ProxiedURL = "http://store.invalid"

// Store is a server of S3.
type Store struct {
	// URL is the endpoint. The store is also a proxy there, which leads only to itself.
	URL string

	provider Provider

	mu           sync.Mutex
	objects      map[string]*object
	uploads      map[string]*upload
	keys         map[string]credential
	versionBytes int64 // bytes of deleted and replaced versions
	requests     int
	page         int
	capacity     int64
	proxied      bool
	refusals     int
	refusal      Refusal
	wait         string
	breaks       int
	hook         Hook
	rule         Rule
	lockPrefix   string
	lockRefusal  Refusal // zero: no lock
}

type object struct {
	data     []byte // never changed
	etag     string
	class    string
	frozen   bool
	metadata http.Header
}

type credential struct {
	secret, session string
	expired         bool
}

// Start runs a store on loopback until the test ends.
func Start(t testing.TB, p Provider) *Store {
	s := New(p)
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// New returns a store without a listener. Only [Store.Client] reaches it.
func New(p Provider) *Store {
	return &Store{URL: ProxiedURL, provider: p, objects: make(map[string]*object),
		uploads: make(map[string]*upload), keys: map[string]credential{Key: {secret: Secret}},
		page: 1000, capacity: Unlimited}
}

// Client returns a client that hands every request to the store, whatever its host. It uses neither
// the network nor a goroutine, so it works in testing/synctest.
func (s *Store) Client() *http.Client { return &http.Client{Transport: inMemory{s}} }

func (s *Store) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// Throttle refuses the next n requests, with the header Retry-After unless that is empty. It
// replaces an earlier call, so n = 0 ends the fault.
func (s *Store) Throttle(n int, with Refusal, retryAfter string) {
	s.locked(func() { s.refusals, s.refusal, s.wait = n, with, retryAfter })
}

// Lock refuses to delete or overwrite the present and future objects below a prefix. It replaces an
// earlier lock.
func (s *Store) Lock(prefix string, with Refusal) {
	s.locked(func() { s.lockPrefix, s.lockRefusal = prefix, with })
}

// Unlock ends the lock.
func (s *Store) Unlock() { s.Lock("", Refusal{}) }

func (s *Store) isProtected(key string) bool {
	return s.lockRefusal != Refusal{} && strings.HasPrefix(key, s.lockPrefix) && s.objects[key] != nil
}

// InterruptDownloads closes the connection in the middle of the next n downloads.
func (s *Store) InterruptDownloads(n int) { s.locked(func() { s.breaks = n }) }

// Unlimited is the capacity of a new store.
const Unlimited = -1

// SetCapacity refuses the uploads that would raise [Store.Used] above a number of bytes.
func (s *Store) SetCapacity(bytes int64) { s.locked(func() { s.capacity = bytes }) }

// SetPage sets the number of objects in one page of a listing.
func (s *Store) SetPage(objects int) { s.locked(func() { s.page = objects }) }

// RequireProxy refuses the requests that were not sent to the store as a proxy. See [ProxiedURL].
func (s *Store) RequireProxy(on bool) { s.locked(func() { s.proxied = on }) }

// A Hook sees each request first. It may block, change the request, or answer it.
type Hook func(w http.ResponseWriter, r *http.Request) (answered bool)

// Intercept sets the hook; nil removes it.
func (s *Store) Intercept(h Hook) { s.locked(func() { s.hook = h }) }

// AddKey accepts a key. session is empty for a permanent one.
func (s *Store) AddKey(key, secret, session string) {
	s.locked(func() { s.keys[key] = credential{secret: secret, session: session} })
}

// Revoke makes a key unknown.
func (s *Store) Revoke(key string) { s.locked(func() { delete(s.keys, key) }) }

// Expire ends the session of a key.
func (s *Store) Expire(key string) {
	s.locked(func() {
		if c, ok := s.keys[key]; ok {
			c.expired = true
			s.keys[key] = c
		}
	})
}

// Archive moves the present objects below a prefix to the class GLACIER, where reads are refused.
// It also ends a thaw.
func (s *Store) Archive(prefix string) { s.ArchiveAs(prefix, "GLACIER") }

// ArchiveAs is [Store.Archive] with another class.
func (s *Store) ArchiveAs(prefix, class string) {
	s.each(prefix, func(_ string, o *object) { o.class, o.frozen = class, true })
}

// Thaw makes the archived objects below a prefix readable. They keep their class.
func (s *Store) Thaw(prefix string) {
	s.each(prefix, func(_ string, o *object) { o.frozen = false })
}

// Unarchive returns the objects below a prefix to the usual class, as a copy onto itself does.
func (s *Store) Unarchive(prefix string) {
	s.each(prefix, func(_ string, o *object) { o.class, o.frozen = s.provider.Class, false })
}

func (s *Store) each(prefix string, f func(string, *object)) {
	s.locked(func() {
		for _, key := range s.below(prefix) {
			f(key, s.objects[key])
		}
	})
}

func (s *Store) below(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)),
		func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

// List returns the sorted keys below a prefix. Like Get, Put and Delete, it ignores all faults.
func (s *Store) List(prefix string) (keys []string) {
	s.locked(func() { keys = s.below(prefix) })
	return keys
}

// Get returns a copy of an object's content.
func (s *Store) Get(key string) (data []byte, found bool) {
	s.locked(func() {
		if o := s.objects[key]; o != nil {
			data, found = bytes.Clone(o.data), true
		}
	})
	return data, found
}

// Put stores an object. metadata has pairs of names and values.
func (s *Store) Put(key string, data []byte, metadata ...string) {
	header := make(http.Header)
	for pair := range slices.Chunk(metadata, 2) {
		header.Set(metadataPrefix+pair[0], pair[1])
	}
	s.locked(func() { s.store(key, bytes.Clone(data), etagOf(data), header) })
}

// Delete removes an object.
func (s *Store) Delete(key string) { s.locked(func() { s.remove(key) }) }

// Requests counts the requests so far, including the refused ones.
func (s *Store) Requests() (n int) {
	s.locked(func() { n = s.requests })
	return n
}

// Used returns the bytes of all objects, kept versions and unfinished uploads.
func (s *Store) Used() (bytes int64) {
	s.locked(func() { bytes = s.used() })
	return bytes
}

// ExpireVersions removes the kept versions, as a lifecycle rule does.
func (s *Store) ExpireVersions() { s.locked(func() { s.versionBytes = 0 }) }

func (s *Store) used() int64 {
	sum := s.versionBytes
	for _, o := range s.objects {
		sum += int64(len(o.data))
	}
	for _, u := range s.uploads {
		for _, p := range u.parts {
			sum += int64(len(p.data))
		}
	}
	return sum
}

const metadataPrefix = "X-Amz-Meta-"

func (s *Store) store(key string, data []byte, etag string, header http.Header) {
	s.remove(key)
	metadata := header.Clone()
	maps.DeleteFunc(metadata,
		func(name string, _ []string) bool { return !strings.HasPrefix(name, metadataPrefix) })
	s.objects[key] = &object{data: data, etag: etag, class: s.provider.Class, metadata: metadata}
}

func (s *Store) remove(key string) {
	if o := s.objects[key]; o != nil && s.provider.KeepsVersions {
		s.versionBytes += int64(len(o.data))
	}
	delete(s.objects, key)
}

func etagOf(data []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(data)) }
