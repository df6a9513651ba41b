package tlsfiles

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/logging"
)

const (
	selfSignedLifetime = 800 * 24 * time.Hour // Apple's systems refuse more than 825 days
	selfSignedRenewal  = 30 * 24 * time.Hour  // before its end
	selfSignedBackdate = 24 * time.Hour       // for clients whose clock is slow
)

// SelfSignedOptions describe a self-signed certificate and its files.
type SelfSignedOptions struct {
	// KeyFile holds the key and the certificate, so that one write replaces both. CertFile is a copy
	// of the certificate for clients.
	KeyFile, CertFile string
	Subject           string
	Addresses         []net.IP // besides localhost and the loopback addresses
	Logger            *slog.Logger
}

// SelfSigned is a certificate that stays the same across restarts. Any goroutine may call
// Certificate and PEM, which never use the disk.
type SelfSigned struct {
	o       SelfSignedOptions
	current atomic.Pointer[selfSignedPair]
	unsaved logging.Throttle
}

type selfSignedPair struct {
	cert            tls.Certificate
	public, private []byte // the contents of CertFile and KeyFile
}

// OpenSelfSigned reads the certificate, or creates one if it is missing, damaged or unsuitable. A
// failure to save it is only logged. The caller calls Maintain regularly.
func OpenSelfSigned(o SelfSignedOptions) (*SelfSigned, error) {
	o.Addresses = append([]net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}, o.Addresses...)
	s := &SelfSigned{o: o, unsaved: logging.Throttle{Logger: o.Logger,
		FailureMessage:  "cannot save the self-signed certificate; it may change at the next start",
		RecoveryMessage: "saved the self-signed certificate"}}
	stored, err := readSelfSigned(o.KeyFile)
	if err == nil {
		s.current.Store(stored)
	} else if !errors.Is(err, fs.ErrNotExist) {
		o.Logger.Warn("the self-signed certificate is unusable; replacing it", "file", o.KeyFile,
			"error", err)
	}
	return s, s.Maintain()
}

// Certificate returns the certificate in use.
func (s *SelfSigned) Certificate() *tls.Certificate { return &s.current.Load().cert }

// PEM returns the certificate in use, without its key.
func (s *SelfSigned) PEM() string { return string(s.current.Load().public) }

// Maintain replaces the certificate near its end, and writes the files if they are missing or
// differ. Only one goroutine may call it. It returns an error if it cannot create a certificate.
func (s *SelfSigned) Maintain() error {
	now, old := time.Now(), s.current.Load()
	works := old != nil && s.suits(old.cert.Leaf, now)
	if works && old.cert.Leaf.NotAfter.Sub(now) > selfSignedRenewal {
		s.unsaved.Record(errors.Join(writeIfDifferent(s.o.KeyFile, old.private),
			writeIfDifferent(s.o.CertFile, old.public)))
		return nil
	}
	next, err := s.create(now)
	if err != nil {
		return fmt.Errorf("create a self-signed certificate: %w", err)
	}
	err = disk.WritePrivate(s.o.KeyFile, next.private)
	if err == nil || !works { // an unsaved certificate does not replace a working one
		s.current.Store(next)
		s.o.Logger.Info("created a self-signed certificate", "file", s.o.CertFile,
			"until", next.cert.Leaf.NotAfter)
		err = errors.Join(err, disk.WritePrivate(s.o.CertFile, next.public))
	}
	s.unsaved.Record(err)
	return nil
}

// suits reports whether a certificate is valid now, and for all addresses.
func (s *SelfSigned) suits(leaf *x509.Certificate, now time.Time) bool {
	lacks := func(ip net.IP) bool { return !slices.ContainsFunc(leaf.IPAddresses, ip.Equal) }
	return !now.Before(leaf.NotBefore) && now.Before(leaf.NotAfter) &&
		!slices.ContainsFunc(s.o.Addresses, lacks)
}

// create returns a new certificate. It is not an authority, so a client that trusts it does not
// trust its key for other hosts.
func (s *SelfSigned) create(now time.Time) (*selfSignedPair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: s.o.Subject},
		NotBefore: now.Add(-selfSignedBackdate), NotAfter: now.Add(selfSignedLifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames:    []string{"localhost"}, IPAddresses: s.o.Addresses,
	}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	der, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, err
	}
	return parseSelfSigned(append(encodePEM("CERTIFICATE", cert), encodePEM("PRIVATE KEY", der)...))
}

func readSelfSigned(keyFile string) (*selfSignedPair, error) {
	raw, err := os.ReadFile(keyFile)
	if err != nil {
		return nil, err
	}
	return parseSelfSigned(raw)
}

// parseSelfSigned parses the content of KeyFile. The signature reveals a damaged certificate.
func parseSelfSigned(private []byte) (*selfSignedPair, error) {
	cert, err := tls.X509KeyPair(private, private)
	if err != nil {
		return nil, err
	}
	leaf := cert.Leaf
	err = leaf.CheckSignature(leaf.SignatureAlgorithm, leaf.RawTBSCertificate, leaf.Signature)
	if err != nil {
		return nil, err
	}
	return &selfSignedPair{cert, encodePEM("CERTIFICATE", leaf.Raw), private}, nil
}

func encodePEM(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

func writeIfDifferent(file string, content []byte) error {
	if stored, err := os.ReadFile(file); err == nil && bytes.Equal(stored, content) {
		return nil
	}
	return disk.WritePrivate(file, content)
}
