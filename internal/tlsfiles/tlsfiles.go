// Package tlsfiles serves TLS with certificates from files, and reloads them when they change. It
// also keeps a self-signed certificate.
package tlsfiles

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
)

// checkEvery is the shortest interval between two checks of the files.
const checkEvery = time.Second

// Files are the PEM files of a server.
type Files struct {
	Cert, Key string
	// Choose returns the certificate for a client, in place of Cert and Key. It may be nil.
	Choose func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	// Authorities of client certificates; empty: clients need none.
	ClientCA string
}

// Open reads the files. The error names an invalid one.
func (f Files) Open(logger *slog.Logger) (*Reloader, error) {
	now, err := f.read()
	if err != nil {
		return nil, err
	}
	return &Reloader{logger: logger, loaded: now}, nil
}

// Reloader has the last valid content of the files. Any goroutine may use it.
type Reloader struct {
	logger *slog.Logger

	mu     sync.Mutex
	loaded *content
}

// content is the content of the files at one time.
type content struct {
	files   Files
	config  *tls.Config
	expiry  []api.Certificate
	stamps  []stamp // taken before the files were read, so that later changes are noticed
	checked time.Time
}

// Config returns a server configuration with the certificate in the files, for TLS 1.2 or later and
// HTTP/2 or HTTP/1.1. When a client connects and the files have changed, they are read again. If
// that fails, the previous content stays in use and the error is logged once.
func (r *Reloader) Config() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		NextProtos: []string{"h2", "http/1.1"},
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			return r.current().config, nil
		},
	}
}

// Certificates returns when the certificates in use expire.
func (r *Reloader) Certificates() []api.Certificate { return slices.Clone(r.current().expiry) }

// Replace reads other files, or the same ones again. It returns a function that puts them into use.
func (r *Reloader) Replace(f Files) (use func(), err error) {
	next, err := f.readReplacement(r.current())
	if err != nil {
		return nil, err
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.loaded = next
	}, nil
}

// stamp identifies a version of a file.
type stamp struct {
	modified time.Time
	size     int64
}

func (r *Reloader) current() *content {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.loaded.checked) < checkEvery {
		return r.loaded
	}
	r.loaded.checked = time.Now()
	stamps := r.loaded.files.stamps()
	if slices.Equal(stamps, r.loaded.stamps) {
		return r.loaded
	}
	next, err := r.loaded.files.readReplacement(r.loaded)
	if err != nil {
		r.logger.Error("the new certificate is unusable; keeping the previous one",
			"error", err)
		r.loaded.stamps = stamps
		return r.loaded
	}
	r.logger.Info("reloaded the certificate", "file", cmp.Or(next.files.Cert, next.files.ClientCA))
	r.loaded = next
	return next
}

// stamps returns the current versions of the files.
func (f Files) stamps() (stamps []stamp) {
	for _, name := range []string{f.Cert, f.Key, f.ClientCA} {
		var s stamp // the zero stamp means that the file is missing
		if info, err := os.Stat(name); err == nil {
			s = stamp{info.ModTime(), info.Size()}
		}
		stamps = append(stamps, s)
	}
	return stamps
}

// readReplacement reads the successor of old. An expired certificate does not replace a valid one.
func (f Files) readReplacement(old *content) (*content, error) {
	next, err := f.read()
	if err != nil || f.Choose != nil {
		return next, err
	}
	if now, end := time.Now(), next.expiry[0].End; now.After(end) && now.Before(old.expiry[0].End) {
		return nil, fmt.Errorf("%s expired at %s; the certificate in use is still valid", f.Cert,
			end.Format(time.RFC3339))
	}
	return next, nil
}

func (f Files) read() (*content, error) {
	c := &content{files: f, stamps: f.stamps(), checked: time.Now()}
	c.config = &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}, GetCertificate: f.Choose,
	}
	if f.Choose == nil {
		cert, err := LoadPair(f.Cert, f.Key)
		if err != nil {
			return nil, err
		}
		c.expiry = []api.Certificate{{Use: api.CertAPI, Name: f.Cert, End: cert.Leaf.NotAfter}}
		c.config.Certificates = []tls.Certificate{cert}
	}
	if f.ClientCA != "" {
		pool, last, err := ReadAuthorities(f.ClientCA)
		if err != nil {
			return nil, fmt.Errorf("read authorities of clients: %w", err)
		}
		c.expiry = append(c.expiry, api.Certificate{Use: api.CertClientCA, Name: f.ClientCA, End: last})
		c.config.ClientCAs, c.config.ClientAuth = pool, tls.RequireAndVerifyClientCert
	}
	return c, nil
}
