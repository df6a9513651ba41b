package runfile

import (
	"os"
	"path/filepath"
	"testing"
)

func checkCertificate(t *testing.T, found []Peer, want string) {
	t.Helper()
	if len(found) != 1 {
		t.Fatalf("found %v, want one peer", found)
	}
	if raw, err := os.ReadFile(found[0].CertFile); string(raw) != want {
		t.Errorf("the run file names the certificate %q, want %q: %v", raw, want, err)
	}
}

func TestRunFileNamesTheSelfSignedCertificate(t *testing.T) {
	dir := t.TempDir()
	p := Peer{DataDir: "/full", API: "https://127.0.0.1:1", SelfSigned: "first"}
	e := announce(t, dir, p)
	checkCertificate(t, Find([]string{dir}), "first")
	p.SelfSigned = "renewed"
	if err := e.Update(p); err != nil {
		t.Fatal(err)
	}
	checkCertificate(t, Find([]string{dir}), "renewed")
}

// Other users find a service with a self-signed certificate, but not its token.
func TestOtherUsersFindTheService(t *testing.T) {
	public, own := t.TempDir(), t.TempDir()
	service := filepath.Join(public, "underlay")
	e, err := announceIn(service, service, Peer{API: "https://127.0.0.1:1", TokenFile: "/token",
		SelfSigned: "service"})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(service); err != nil { // as if it could not be read
		t.Fatal(err)
	}
	dirs := []string{own, service}
	found := find(dirs, service)
	checkCertificate(t, found, "service")
	if found[0].TokenFile != "" {
		t.Errorf("other users get the token file %s", found[0].TokenFile)
	}
	for _, name := range []string{publicRunFile, publicCertFile} {
		if info, err := os.Stat(filepath.Join(public, name)); err != nil || info.Mode() != 0o644 {
			t.Errorf("other users cannot read %s: %v, %v", name, info, err)
		}
	}

	mine := announce(t, own, Peer{API: "https://127.0.0.1:2", SelfSigned: "mine"})
	checkCertificate(t, find(dirs, service), "mine")
	mine.Close()
	if err := os.Chmod(public, 0o777); err != nil {
		t.Fatal(err)
	}
	if found := find(dirs, service); len(found) != 0 {
		t.Errorf("in a directory where everybody can write: %v", found)
	}
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	if left, _ := os.ReadDir(public); len(left) != 0 {
		t.Errorf("a stopped service leaves %v", left)
	}
}
