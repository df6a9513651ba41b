package tlsfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"regexp"
	"time"

	"github.com/underlay/underlay/internal/textfile"
)

var (
	errOrder = errors.New("the certificate of the key must be the first in the file, before " +
		"those of its authorities")
	errEncrypted = errors.New("the key is encrypted; save it without a passphrase, for example with " +
		"openssl pkey")
)

// LoadPair reads a certificate with its chain, and its key, from PEM files.
func LoadPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, certErr := os.ReadFile(certFile)
	key, keyErr := os.ReadFile(keyFile)
	if err := errors.Join(certErr, keyErr); err != nil {
		return tls.Certificate{}, fmt.Errorf("read certificate and key: %w", err)
	}
	cert, key = normalizePEM(cert), normalizePEM(key)
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, fmt.Errorf("read certificate %s and key %s: %w", certFile, keyFile,
			pairFault(cert, key, err))
	}
	return pair, nil
}

// boundary matches the first or last line of a PEM block, with the spaces around it.
var boundary = regexp.MustCompile(`\s*(-----(?:BEGIN|END) [A-Z0-9 ]+-----)\s*`)

// normalizePEM returns PEM in which each boundary has a line of its own. The decoder silently skips
// blocks that are indented, or that were joined without a line end.
func normalizePEM(raw []byte) []byte {
	return boundary.ReplaceAll(textfile.ToUTF8(raw), []byte("\n$1\n"))
}

// ReadAuthorities reads the certificates of a PEM file, and returns when the last one expires. It
// refuses a file with a damaged block.
func ReadAuthorities(name string) (pool *x509.CertPool, last time.Time, err error) {
	raw, err := os.ReadFile(name)
	if err != nil {
		return nil, last, err
	}
	raw = normalizePEM(raw)
	pool = x509.NewCertPool()
	left := bytes.Count(raw, []byte("-----BEGIN "))
	for block, rest := pem.Decode(raw); block != nil; block, rest = pem.Decode(rest) {
		left--
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			pool.AddCert(cert)
			if cert.NotAfter.After(last) {
				last = cert.NotAfter
			}
		}
	}
	switch {
	case last.IsZero():
		return nil, last, fmt.Errorf("%s holds no certificate in PEM form", name)
	case left > 0:
		return nil, last, fmt.Errorf("%s has a damaged or incomplete certificate; copy it again", name)
	}
	return pool, last, nil
}

// pairFault returns a clearer error for two common mistakes, and otherwise err.
func pairFault(cert, key []byte, err error) error {
	if bytes.Contains(key, []byte("ENCRYPTED")) {
		return errEncrypted
	}
	_, rest := pem.Decode(cert)
	for {
		var block *pem.Block
		block, rest = pem.Decode(rest)
		if block == nil {
			return err
		}
		if _, other := tls.X509KeyPair(pem.EncodeToMemory(block), key); other == nil {
			return errOrder
		}
	}
}
