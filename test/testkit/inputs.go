package testkit

import (
	"crypto/rand"
	"encoding/binary"
	mathrand "math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
)

// RandomBytes returns n bytes that differ in every call.
func RandomBytes(n int) []byte {
	content := make([]byte, n)
	_, _ = rand.Read(content) // never fails
	return content
}

// Noise returns n incompressible bytes that depend only on the seed.
func Noise(seed uint64, n int) []byte {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	content := make([]byte, n)
	_, _ = mathrand.NewChaCha8(key).Read(content) // never fails
	return content
}

// ReadFile returns the content of a file.
func ReadFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	Must(t, err)
	return content
}

// WriteFile writes a file that only its owner can access.
func WriteFile[T string | []byte](t testing.TB, path string, content T) {
	t.Helper()
	Must(t, os.WriteFile(path, []byte(content), 0o600))
}

// TempFile writes a file in a new temporary directory, and returns its path.
func TempFile[T string | []byte](t testing.TB, name string, content T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	WriteFile(t, path, content)
	return path
}

// WriteTree writes files below a directory, and returns it. A path that ends with a slash is an
// empty directory.
func WriteTree[T string | []byte](t testing.TB, dir string, files map[string]T) string {
	t.Helper()
	for name, content := range files {
		parent, base := filepath.Split(name)
		err := os.MkdirAll(filepath.Join(dir, parent), 0o700)
		if err == nil && base != "" {
			err = os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TempTree is WriteTree with a temporary directory.
func TempTree[T string | []byte](t testing.TB, files map[string]T) string {
	t.Helper()
	return WriteTree(t, t.TempDir(), files)
}

// EnvInt returns the number in an environment variable, or byDefault if it is not set.
func EnvInt(t testing.TB, name string, byDefault int) int {
	t.Helper()
	text := os.Getenv(name)
	if text == "" {
		return byDefault
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		t.Fatalf("%s: got %q, want a number", name, text)
	}
	return n
}

// Program returns the path of a program from a Debian package. If it is missing, the test is
// skipped, or fails in CI.
func Program(t testing.TB, name, debianPackage string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal(err)
		}
		t.Skipf("needs %s (Debian: apt-get install %s)", name, debianPackage)
	}
	return path
}
