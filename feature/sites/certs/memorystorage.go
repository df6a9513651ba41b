package certs

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"

	"github.com/caddyserver/certmagic"
)

// memoryStorage is the certmagic.Storage for the certificate of one order. certmagic writes three
// files one by one, and drops the certificate if a write fails. The host's record holds them
// instead. Only one goroutine uses it, so its locks do nothing.
type memoryStorage map[string][]byte

// Store implements certmagic.Storage.
func (s memoryStorage) Store(_ context.Context, key string, value []byte) error {
	s[key] = value
	return nil
}

// Load implements certmagic.Storage.
func (s memoryStorage) Load(_ context.Context, key string) ([]byte, error) {
	value, ok := s[key]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return value, nil
}

// Delete implements certmagic.Storage.
func (s memoryStorage) Delete(_ context.Context, key string) error {
	delete(s, key)
	return nil
}

// Exists implements certmagic.Storage.
func (s memoryStorage) Exists(_ context.Context, key string) bool {
	_, ok := s[key]
	return ok
}

// Stat implements certmagic.Storage. Orders do not call it.
func (memoryStorage) Stat(context.Context, string) (certmagic.KeyInfo, error) {
	return certmagic.KeyInfo{}, errors.ErrUnsupported
}

// List implements certmagic.Storage. Orders do not call it.
func (memoryStorage) List(context.Context, string, bool) ([]string, error) {
	return nil, errors.ErrUnsupported
}

// Lock implements certmagic.Locker.
func (memoryStorage) Lock(context.Context, string) error { return nil }

// Unlock implements certmagic.Locker.
func (memoryStorage) Unlock(context.Context, string) error { return nil }

// parsePEM reads the key and the chain of a record.
func parsePEM(text string) (*tls.Certificate, error) {
	cert, err := tls.X509KeyPair([]byte(text), []byte(text))
	if err != nil {
		return nil, fmt.Errorf("read the certificate: %w", err)
	}
	return &cert, nil
}

// chainOf returns the chain of a record, which follows its key.
func chainOf(text string) []byte {
	_, chain := pem.Decode([]byte(text))
	return chain
}
