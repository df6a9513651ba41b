package itest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// unpack extracts a tar file that is compressed with gzip or zstd.
func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	file, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	plain, err := decompress(file)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	for files := tar.NewReader(plain); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err == nil {
			err = unpackOne(files, header, filepath.Join(dir, header.Name))
		}
		if err != nil {
			t.Fatalf("unpack %s: %v", archive, err)
		}
	}
}

func decompress(file *os.File) (io.ReadCloser, error) {
	if filepath.Ext(file.Name()) == ".gz" {
		return gzip.NewReader(file)
	}
	plain, err := zstd.NewReader(file)
	if err != nil {
		return nil, err
	}
	return plain.IOReadCloser(), nil
}

func unpackOne(content io.Reader, header *tar.Header, path string) error {
	if header.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, 0o700)
	}
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(sparseWriter{file}, content)
	return errors.Join(err, file.Truncate(header.Size), file.Close())
}

// sparseWriter skips zeros, which fill most of each log file.
type sparseWriter struct{ file *os.File }

func (w sparseWriter) Write(b []byte) (int, error) {
	if bytes.Count(b, []byte{0}) < len(b) {
		return w.file.Write(b)
	}
	_, err := w.file.Seek(int64(len(b)), io.SeekCurrent)
	return len(b), err
}
