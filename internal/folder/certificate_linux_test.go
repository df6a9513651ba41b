package folder

import (
	"encoding/pem"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// A process reads SSL_CERT_FILE only once, so the client is a second one.
func TestPrivateCertificateAuthority(t *testing.T) {
	const variable = "FOLDER_TEST_ENDPOINT"
	if endpoint := os.Getenv(variable); endpoint != "" {
		o := Options{S3: api.S3Access{Endpoint: endpoint, Key: storetest.Key, Secret: storetest.Secret}}
		testkit.Must(t, open(t, "s3://bucket", o).Put(t.Context(), "file", []byte(text)))
		return
	}
	s := storetest.New(storetest.AWS())
	server := httptest.NewTLSServer(s)
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	testkit.Must(t, os.WriteFile(file,
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	client := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	client.Env = []string{variable + "=" + server.URL, "SSL_CERT_FILE=" + file}
	out, err := client.CombinedOutput()
	if _, found := s.Get("file"); err != nil || !found {
		t.Errorf("%v: %s", err, out)
	}
}
