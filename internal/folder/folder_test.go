package folder

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func open(t *testing.T, place string, o Options) Folder {
	t.Helper()
	f, err := Open(t.Context(), place, o)
	testkit.Must(t, err)
	return f
}

func wantContent(t *testing.T, f Folder, name string, want []byte) {
	t.Helper()
	file, err := f.Open(t.Context(), name)
	testkit.Must(t, err)
	defer file.Close()
	if got, err := io.ReadAll(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s has %d bytes, %v; want the %d that were written", name, len(got), err, len(want))
	}
}

func wantList(t *testing.T, f Folder, dir string, want map[string]int64) {
	t.Helper()
	if got, err := f.List(t.Context(), dir); err != nil || !maps.EqualFunc(got, want,
		func(f File, size int64) bool { return f == File{Size: size} }) {
		t.Errorf("%q has %v, %v; want %v", dir, got, err, want)
	}
}

func wantAbsent(t *testing.T, f Folder, name string) {
	t.Helper()
	_, openErr := f.Open(t.Context(), name)
	_, readErr := f.ReadAt(t.Context(), name, make([]byte, 1), 0)
	if !errors.Is(openErr, fs.ErrNotExist) || !errors.Is(readErr, fs.ErrNotExist) {
		t.Errorf("the missing file %s gives %v and %v", name, openErr, readErr)
	}
}

func TestContract(t *testing.T) {
	t.Run("directory", func(t *testing.T) {
		dir := t.TempDir()
		keepsPromises(t, dir, filepath.Join(dir, "absent"), Options{Data: dir})
	})
	for _, p := range storetest.Providers() {
		t.Run(p.Name, func(t *testing.T) {
			s := storetest.Start(t, p)
			s.SetPage(2)
			keepsPromises(t, "s3://bucket", "s3://absent", Options{S3: accessTo(s)})
		})
	}
	t.Run("AWS without an endpoint", func(t *testing.T) {
		s := storetest.New(storetest.LockedAWS())
		keepsPromises(t, "s3://bucket", "s3://absent", Options{Client: s.Client(),
			S3: api.S3Access{Key: storetest.Key, Secret: storetest.Secret}})
	})
	t.Run("real MinIO with Object Lock", func(t *testing.T) {
		minio := testkit.StartMinIO(t)
		minio.CreateLockedBucket(t, "locked")
		keepsPromises(t, "s3://locked", "s3://absent", Options{
			S3: api.S3Access{Endpoint: minio.Endpoint, Key: minio.Key, Secret: minio.Secret}})
	})
}

func TestNamesStayInDirectory(t *testing.T) {
	if err := open(t, t.TempDir(), Options{}).Put(t.Context(), "../beside", nil); err == nil {
		t.Error("a name has led out of the directory")
	}
}

// keepsPromises checks the contract of Folder below an existing place, and at a missing one.
func keepsPromises(t *testing.T, place, absent string, o Options) {
	for name, check := range map[string]func(*testing.T, Folder){
		"list": listsFiles, "stream": streamsFiles, "ranges": readsRanges, "remove": removesFiles,
	} {
		t.Run(name, func(t *testing.T) { check(t, open(t, place+"/"+name, o)) })
	}
	if _, err := open(t, absent, o).List(t.Context(), "dir"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("listing %s gives %v", absent, err)
	}
}

func listsFiles(t *testing.T, f Folder) {
	all := map[string]int64{"empty": 0, "a/b/deep": 3, "a/x y+z": 2, "ab/other": 1}
	for name, size := range all {
		testkit.Must(t, f.Put(t.Context(), name, make([]byte, size)))
	}
	wantList(t, f, "", all)
	wantList(t, f, "a", map[string]int64{"a/b/deep": 3, "a/x y+z": 2})
	wantList(t, f, "a/b/", map[string]int64{"a/b/deep": 3})
	wantList(t, f, "absent", nil)
	wantContent(t, f, "empty", nil)
}

func streamsFiles(t *testing.T, f Folder) {
	large, failure := testkit.RandomBytes(partBytes+1), errors.New("the source has failed")
	for _, content := range [][]byte{nil, []byte("small"), large} {
		testkit.Must(t, f.Create(t.Context(), "a/file", func(w io.Writer) error {
			_, err := w.Write(content)
			return err
		}))
		wantContent(t, f, "a/file", content)
	}
	for _, name := range []string{"a/file", "a/new"} {
		err := f.Create(t.Context(), name, func(w io.Writer) error {
			_, err := w.Write(append(large, 0))
			return errors.Join(err, failure)
		})
		if !errors.Is(err, failure) {
			t.Errorf("a failed write gives %v", err)
		}
	}
	wantList(t, f, "", map[string]int64{"a/file": int64(len(large))})
}

func readsRanges(t *testing.T, f Folder) {
	testkit.Must(t, f.Put(t.Context(), "digits", []byte("0123456789")))
	testkit.Must(t, f.Put(t.Context(), "empty", nil))
	for _, row := range []struct {
		name         string
		offset, size int64
		want         string
		err          error
	}{
		{"digits", 0, 10, "0123456789", nil}, {"digits", 3, 2, "34", nil}, {"digits", 3, 0, "", nil},
		{"digits", 8, 5, "89", io.EOF}, {"digits", 10, 1, "", io.EOF}, {"digits", 99, 1, "", io.EOF},
		{"empty", 0, 1, "", io.EOF},
	} {
		p := make([]byte, row.size)
		if n, err := f.ReadAt(t.Context(), row.name, p, row.offset); string(p[:n]) != row.want ||
			err != row.err {
			t.Errorf("%+v: got %q, %v", row, p[:n], err)
		}
	}
}

func removesFiles(t *testing.T, f Folder) {
	testkit.Must(t, f.Put(t.Context(), "a/file", []byte("x")))
	for _, name := range []string{"a/file", "a/file", "b/never"} {
		testkit.Must(t, f.Remove(t.Context(), name))
		wantAbsent(t, f, name)
	}
	wantList(t, f, "", nil)
}
