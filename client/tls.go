package client

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"github.com/underlay/underlay/internal/textfile"
	"github.com/underlay/underlay/internal/tlsfiles"
)

// TLS holds the paths of PEM files. All are optional.
type TLS struct {
	CA        string // certificate authorities to use instead of the system's
	Cert, Key string // the client's certificate
	// Own is the server's certificate. Without CA the client trusts only this one, for any host name.
	Own string
}

var errOtherCertificate = errors.New("the server's certificate differs from the one")

// isOwn checks that the server has the certificate in t.Own.
func (t TLS) isOwn(c tls.ConnectionState) error {
	raw, err := os.ReadFile(t.Own)
	if err != nil {
		return fmt.Errorf("read the server certificate: %w", err)
	}
	block, _ := pem.Decode(textfile.ToUTF8(raw))
	if block == nil || len(c.PeerCertificates) == 0 || !bytes.Equal(c.PeerCertificates[0].Raw,
		block.Bytes) {
		return fmt.Errorf("%w in %s", errOtherCertificate, t.Own)
	}
	return nil
}

func (t TLS) config() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.CA != "" {
		var err error
		c.RootCAs, _, err = tlsfiles.ReadAuthorities(t.CA)
		if err != nil {
			return nil, fmt.Errorf("read the certificate authorities: %w", err)
		}
	}
	if t.CA == "" && t.Own != "" {
		c.InsecureSkipVerify = true
		c.VerifyConnection = t.isOwn
	}
	if t.Cert != "" || t.Key != "" {
		pair, err := tlsfiles.LoadPair(t.Cert, t.Key)
		if err != nil {
			return nil, fmt.Errorf("load the client certificate: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}
