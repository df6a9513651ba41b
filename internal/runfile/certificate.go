package runfile

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/underlay/underlay/internal/disk"
)

// This file lets commands trust a peer's self-signed certificate. A copy is stored with the run
// file, because the data directory may be full, and other users cannot read it.

// The system's service keeps these files in the parent of its directory, where all users can read
// them. systemd removes them after a crash.
const (
	publicRunFile  = "api.json"
	publicCertFile = "api-cert.pem"
)

// certFile returns the path for the copy of the self-signed certificate.
func (e *Entry) certFile() string {
	if e.public != "" {
		return filepath.Join(e.public, publicCertFile)
	}
	return strings.TrimSuffix(e.path, suffix) + ".pem"
}

// shareCertificate copies the self-signed certificate, if p has one, and returns p with the name of
// the copy. The system's service also writes the run file for other users.
func (e *Entry) shareCertificate(p Peer) (Peer, error) {
	if p.SelfSigned == "" {
		return p, nil
	}
	p.CertFile, e.shared = e.certFile(), true
	if err := writeReadable(p.CertFile, []byte(p.SelfSigned)); err != nil || e.public == "" {
		return p, err
	}
	public := p
	public.TokenFile = ""
	raw, _ := json.Marshal(public) // strings and numbers always encode
	return p, writeReadable(filepath.Join(e.public, publicRunFile), append(raw, '\n'))
}

func writeReadable(path string, content []byte) error {
	if err := disk.WritePrivate(path, content); err != nil {
		return err
	}
	return os.Chmod(path, 0o644)
}

// removeCertificate removes the files of shareCertificate.
func (e *Entry) removeCertificate() (errs error) {
	if !e.shared {
		return nil
	}
	files := []string{e.certFile()}
	if e.public != "" {
		files = append(files, filepath.Join(e.public, publicRunFile))
	}
	for _, file := range files {
		if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
			errs = errors.Join(errs, err)
		}
	}
	return errs
}

// findPublic returns the system's service as it describes itself to other users. Only a service
// with a self-signed certificate does so.
func findPublic(service string) []Peer {
	dir := filepath.Dir(service)
	if _, ok := soleWriter(dir); !ok {
		return nil
	}
	raw, _ := os.ReadFile(filepath.Join(dir, publicRunFile)) // parse refuses an empty file
	p, ok := parse(raw)
	if !ok {
		return nil
	}
	p.TokenFile = "" // the service's user must not choose a file that another user sends
	return []Peer{p}
}
