package itest

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// CDN is an nginx that caches the responses of gateways, as a content delivery network does. It
// also caches responses without caching headers.
type CDN struct {
	URL string // http://host:port

	t     testing.TB
	cache string // directory

	mu      sync.Mutex
	origin  map[string]int // requests that reached the gateways, by path
	next    int            // the gateway for the next request
	purges  []string       // paths that the peers have purged
	refused int            // purges with a wrong token
}

// cdnToken authorizes purges.
const cdnToken = "the token of the CDN"

// NewCDN makes a CDN without a cluster; call Serve to start it. purgeURL is for the settings of the
// peers.
func NewCDN(t testing.TB) (cdn *CDN, purgeURL string) {
	t.Helper()
	cdn = &CDN{t: t, cache: t.TempDir(), origin: make(map[string]int)}
	receiver := httptest.NewServer(http.HandlerFunc(cdn.purge))
	t.Cleanup(receiver.Close)
	return cdn, receiver.URL
}

// Serve starts the CDN in front of the peers' gateways until the test ends. It asks them in turn.
func (d *CDN) Serve(peers []*Peer) {
	d.t.Helper()
	origin := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.origin[r.In.URL.RequestURI()]++
		d.next++
		target, err := url.Parse(peers[d.next%len(peers)].Gateway)
		if err != nil {
			d.t.Error(err)
			return
		}
		r.SetURL(target)
	}})
	d.t.Cleanup(origin.Close)
	dir, listen := d.t.TempDir(), freeAddress(d.t)
	startNginx(d.t, dir, listen, `proxy_cache_path `+d.cache+` levels=1 keys_zone=content:1m;
server {
	listen `+listen+`;
	location / {
		proxy_pass `+origin.URL+`;
		proxy_http_version 1.1;
		proxy_cache content;
		proxy_cache_key $request_uri;
		proxy_cache_lock on;
		proxy_cache_valid any 10m;
		add_header X-Cache $upstream_cache_status always;
	}
}
`)
	d.URL = "http://" + listen
}

// Get requests a path from the CDN. cached reports whether the response came from its cache.
func (d *CDN) Get(path string) (status int, body string, cached bool, err error) {
	resp, err := http.Get(d.URL + path)
	if err != nil {
		return 0, "", false, err
	}
	raw, err := ReadResponse(resp)
	if _, refused := asStatus(err); refused {
		err = nil
	}
	return resp.StatusCode, string(raw), resp.Header.Get("X-Cache") == "HIT", err
}

// OriginRequests returns the number of requests for a path that reached the gateways.
func (d *CDN) OriginRequests(path string) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.origin[path]
}

// Purged returns the paths that the peers have purged.
func (d *CDN) Purged() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.purges)
}

// purge removes the given paths, and all below them, from the cache.
func (d *CDN) purge(w http.ResponseWriter, r *http.Request) {
	var message struct{ Paths []string }
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Header.Get("Authorization") != "Bearer "+cdnToken {
		d.refused++
		http.Error(w, "wrong token", http.StatusUnauthorized)
		return
	}
	err := json.NewDecoder(r.Body).Decode(&message)
	for _, path := range message.Paths {
		if err == nil {
			err = d.forget(path)
		}
	}
	if err != nil {
		d.t.Error(err)
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	d.purges = append(d.purges, message.Paths...)
}

// forget deletes the cache files of a path and of all below it. Each file begins with its key.
func (d *CDN) forget(path string) error {
	return filepath.WalkDir(d.cache, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		raw, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		for _, end := range []string{"\n", "/", "?"} {
			if bytes.Contains(raw, []byte("KEY: "+path+end)) {
				return os.Remove(name)
			}
		}
		return nil
	})
}
