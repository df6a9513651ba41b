package tlsfiles

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// No authority is lost without an error.
func TestReadAuthorities(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	end, want := time.Now().Truncate(time.Second), x509.NewCertPool()
	var blocks []string
	for _, until := range []time.Time{end, end.Add(-time.Hour)} {
		template := &x509.Certificate{NotAfter: until}
		der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
		if err != nil {
			t.Fatal(err)
		}
		block := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		want.AppendCertsFromPEM(block)
		blocks = append(blocks, string(block))
	}
	for text, valid := range map[string]bool{
		strings.TrimSpace(blocks[0]) + blocks[1]:                  true,
		"\ufeff" + blocks[0] + "\ufeff" + blocks[1]:               true,
		strings.ReplaceAll(blocks[0], "\n", "\r\n  ") + blocks[1]: true,
		blocks[0][:100] + "\n" + blocks[1]:                        false,
	} {
		file := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, last, err := ReadAuthorities(file)
		if valid != (err == nil) || valid && (!got.Equal(want) || !last.Equal(end)) {
			t.Errorf("%q: ends %s, %v", text, last, err)
		}
	}
}
