package datadir

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func open(t testing.TB, root string) *Dir {
	t.Helper()
	d, err := Open(root)
	if err != nil {
		t.Fatalf("open data directory: %v", err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

func TestDataDirIsLocked(t *testing.T) {
	root := filepath.Join(t.TempDir(), "new", "data")
	d := open(t, root)
	if _, err := Open(root); !errors.Is(err, ErrInUse) ||
		!strings.Contains(err.Error(), root) {
		t.Errorf("a second open gives %v", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	open(t, root)
}

func TestDataDirThatCannotBeMade(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	root := filepath.Join(file, "data")
	if _, err := Open(root); err == nil || errors.Is(err, ErrInUse) ||
		!strings.Contains(err.Error(), root) {
		t.Errorf("error is %v", err)
	}
}

func TestDataDirKeepsIdentityAndSecret(t *testing.T) {
	root := filepath.Join(t.TempDir(), "data")
	d := open(t, root)
	ident, err := d.Identity()
	if err != nil {
		t.Fatal(err)
	}
	secret, generated, err := d.Secret(nil, true)
	if err != nil || !generated || len(secret) != secretLen ||
		bytes.Equal(secret, make([]byte, secretLen)) {
		t.Fatalf("new secret of %d bytes, generated %t, %v", len(secret), generated, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = open(t, root)
	again, err := d.Identity()
	if err != nil || again.ID != ident.ID || !again.PrivateKey.Equals(ident.PrivateKey) {
		t.Errorf("identity was %s, is %v, %v", ident.ID, again, err)
	}
	oldDir, generated, err := d.Secret(nil, false)
	if err != nil || generated || !bytes.Equal(oldDir, secret) {
		t.Errorf("another secret, generated %t, %v", generated, err)
	}
	configured, generated, err := d.Secret(bytes.Repeat([]byte{1}, secretLen), true)
	if err != nil || generated || !bytes.Equal(configured, bytes.Repeat([]byte{1}, secretLen)) {
		t.Errorf("the configured secret is not used: generated %t, %v", generated, err)
	}
	if oldDir, _, err := d.Secret(nil, true); err != nil || !bytes.Equal(oldDir, secret) {
		t.Errorf("the configured secret was kept: %v", err)
	}
}

func TestSecretIsNotMadeUpForAPeerOfOthers(t *testing.T) {
	d := open(t, t.TempDir())
	if _, _, err := d.Secret(nil, false); !errors.Is(err, errNoSecret) {
		t.Errorf("error is %v", err)
	}
	if _, err := os.Stat(d.SecretFile()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a secret was written: %v", err)
	}
}

func TestDamagedSecretIsRefusedByName(t *testing.T) {
	good := hex.EncodeToString(bytes.Repeat([]byte{1}, secretLen))
	for _, r := range []struct{ name, content string }{
		{"empty", ""}, {"blank", "\n"}, {"short", good[2:]}, {"long", good + "00"}, {"odd", good[1:]},
		{"no digits", strings.Repeat("zz", secretLen)}, {"two lines", good + "\n" + good},
	} {
		t.Run(r.name, func(t *testing.T) {
			d := open(t, t.TempDir())
			if err := os.WriteFile(d.SecretFile(), []byte(r.content), 0o600); err != nil {
				t.Fatal(err)
			}
			_, generated, err := d.Secret(nil, true)
			if err == nil || generated || !strings.Contains(err.Error(), d.SecretFile()) {
				t.Fatalf("generated %t, error %v", generated, err)
			}
			if len(r.content) > 10 && strings.Contains(err.Error(), r.content[:10]) {
				t.Errorf("the error shows the secret: %v", err)
			}
			if now, err := os.ReadFile(d.SecretFile()); err != nil || string(now) != r.content {
				t.Errorf("the file is now %q, %v", now, err)
			}
		})
	}
}

func TestDamagedIdentityIsRefusedByName(t *testing.T) {
	d := open(t, t.TempDir())
	if err := os.WriteFile(d.identityFile(), []byte("{ not JSON"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Identity(); err == nil || !strings.Contains(err.Error(), d.identityFile()) {
		t.Errorf("error is %v", err)
	}
}

func TestDataDirIsPrivate(t *testing.T) {
	root := filepath.Join(t.TempDir(), "data")
	d := open(t, root)
	if _, err := d.Identity(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := d.Secret(nil, true); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]fs.FileMode{
		root: 0o700, d.Cluster(): 0o700, d.identityFile(): 0o600, d.SecretFile(): 0o600,
	} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: mode %v, %v; want %v", path, info.Mode().Perm(), err, want)
		}
	}
	left, err := filepath.Glob(filepath.Join(d.Cluster(), ".tmp-*"))
	if err != nil || len(left) > 0 {
		t.Errorf("temporary files are left: %v, %v", left, err)
	}
}

// A peer that starts over keeps its identity and secret, and the data of its old cluster stays on
// the disk. After a crash on the way, later damage still gives the peer a new identity.
func TestStartOver(t *testing.T) {
	d := open(t, t.TempDir())
	ident, err := d.Identity()
	if err != nil {
		t.Fatal(err)
	}
	secret, _, err := d.Secret(nil, true)
	if err != nil {
		t.Fatal(err)
	}
	old := d.Genesis()
	if err := os.WriteFile(old, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	oldDir, err := d.StartOver(ident)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(oldDir); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(old); err == nil {
		t.Error("the cluster is still there")
	}
	now, err := d.Identity()
	if err != nil || now.ID != ident.ID {
		t.Errorf("the peer is %v now, %v", now, err)
	}
	if same, _, err := d.Secret(nil, true); err != nil || !slices.Equal(same, secret) {
		t.Errorf("the secret has changed, %v", err)
	}

	next, err := d.prepareStaging()
	if err == nil {
		err = writeIdentity(next.identityFile(), ident)
	}
	if err != nil {
		t.Fatal(err)
	}
	if id, err := d.NextIdentity(ident.ID); err != nil || id == ident.ID {
		t.Errorf("the successor is %s, %v", id, err)
	}
}

// A crash at any step of the change leaves an identity that can go on.
func TestNewIdentityAfterACrash(t *testing.T) {
	root := t.TempDir()
	d := open(t, root)
	old, err := d.Identity()
	if err != nil {
		t.Fatal(err)
	}
	next, err := d.NextIdentity(old.ID)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := d.NextIdentity(old.ID); err != nil || again != next {
		t.Errorf("prepared again: %v, %v", again, err)
	}
	if err := errors.Join(os.Rename(d.Cluster(), d.Cluster()+damagedMark+"1"), d.Close()); err != nil {
		t.Fatal(err)
	}
	d = open(t, root)
	if ident, err := d.Identity(); err != nil || ident.ID != next {
		t.Errorf("the identity is %v, %v; want %v", ident, err, next)
	}
}

// One damaged copy of the identity does no harm.
func TestIdentityIsMended(t *testing.T) {
	d := open(t, t.TempDir())
	want, err := d.Identity()
	if err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(d.identityFile())
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{d.identityFile(), d.identityCopy()} {
		for at := range whole {
			bad := slices.Clone(whole)
			bad[at] ^= 1 << (at % 8)
			if err := os.WriteFile(file, bad, 0o600); err != nil {
				t.Fatal(err)
			}
			if got, err := d.Identity(); err != nil || got.ID != want.ID ||
				!got.PrivateKey.Equals(want.PrivateKey) {
				t.Fatalf("%s, byte %d: %v, %v", file, at, got, err)
			}
		}
	}
}

// A copy of another identity, which the peer had before, is replaced.
func TestCopyOfIdentityIsRenewed(t *testing.T) {
	d, other := open(t, t.TempDir()), open(t, t.TempDir())
	_, oldErr := d.Identity()
	want, err := other.Identity()
	if err := errors.Join(oldErr, err, writeIdentity(d.identityFile(), want)); err != nil {
		t.Fatal(err)
	}
	_, err = d.Identity()
	if err := errors.Join(err, os.WriteFile(d.identityFile(), []byte("{"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if got, err := d.Identity(); err != nil || got.ID != want.ID {
		t.Errorf("the identity is %v, %v; want %v", got, err, want)
	}
}
