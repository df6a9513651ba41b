package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// An operation returns an error, or whether its result is true.
type operation func(context.Context, *Bucket, *storetest.Store) (right bool, err error)

func readsAt(offset int) operation {
	return func(ctx context.Context, b *Bucket, _ *storetest.Store) (bool, error) {
		p := make([]byte, 8)
		_, err := b.ReadAt(ctx, "file", p, int64(offset))
		return string(p) == text[offset:offset+8], err
	}
}

func puts(content string) operation {
	return func(ctx context.Context, b *Bucket, s *storetest.Store) (bool, error) {
		err := b.Put(ctx, "new", []byte(content))
		got, found := s.Get("new")
		return found && string(got) == content, err
	}
}

// uploadsParts completes an upload of one small part.
func uploadsParts(ctx context.Context, b *Bucket, s *storetest.Store) (bool, error) {
	err := b.Create(ctx, "new", func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return errors.Join(err, w.(*upload).begin())
	})
	got, _ := s.Get("new")
	return string(got) == text, err
}

func operationsByKind() map[storetest.Kind][]operation {
	return map[storetest.Kind][]operation{
		storetest.List: {func(ctx context.Context, b *Bucket, _ *storetest.Store) (bool, error) {
			files, err := b.List(ctx, "")
			return len(files) == 1 && files["file"].Size == int64(len(text)), err
		}},
		storetest.Head: {func(ctx context.Context, b *Bucket, _ *storetest.Store) (bool, error) {
			file, err := b.Stat(ctx, "file")
			return file.Size == int64(len(text)), err
		}},
		storetest.Get: {func(ctx context.Context, b *Bucket, _ *storetest.Store) (bool, error) {
			file, err := b.Open(ctx, "file")
			if err != nil {
				return false, err
			}
			defer file.Close()
			got, err := io.ReadAll(file)
			return string(got) == text, err
		}},
		storetest.GetRange:    {readsAt(0), readsAt(5)},
		storetest.Put:         {puts(text), puts("")},
		storetest.BeginUpload: {uploadsParts},
		storetest.PutPart:     {uploadsParts},
		storetest.EndUpload:   {uploadsParts},
		storetest.Delete: {func(ctx context.Context, b *Bucket, s *storetest.Store) (bool, error) {
			err := b.Remove(ctx, "file")
			_, found := s.Get("file")
			return !found, err
		}},
	}
}

func TestAnOddAnswerIsAnErrorOfItsOwn(t *testing.T) {
	for _, odd := range storetest.OddAnswers() {
		if odd.WrongBytes {
			continue
		}
		for kind, operations := range operationsByKind() {
			for _, to := range []storetest.Kind{kind, storetest.Any} {
				for _, operate := range operations {
					synctest.Test(t, func(t *testing.T) {
						b, s := inMemory(t, storetest.AWS())
						s.AnswerOddly(odd, to)
						right, err := operate(t.Context(), b, s)
						if err == nil && !right || errors.Is(err, fs.ErrNotExist) || err == io.EOF {
							t.Errorf("%s, with %s to %s: %v", kind, odd.Name, to, err)
						}
					})
				}
			}
		}
	}
}

// Only a server that leaves out the marks of S3 costs a listing.
func TestRightAnswersPass(t *testing.T) {
	for kind, operations := range operationsByKind() {
		for _, operate := range operations {
			b, s := inMemory(t, storetest.AWS())
			s.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
				if storetest.KindOf(r) == storetest.List && kind != storetest.List {
					t.Errorf("%s has needed a listing", kind)
				}
				return false
			})
			if right, err := operate(t.Context(), b, s); !right || err != nil {
				t.Errorf("%s: %v", kind, err)
			}
		}
	}
	b, s := inMemory(t, storetest.AWS())
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if storetest.KindOf(r) == storetest.Get {
			w.Header().Set("Content-Type", "text/html")
			w.Header().Set("Content-Length", fmt.Sprint(len(text)))
			fmt.Fprint(w, text)
		}
		return storetest.KindOf(r) == storetest.Get
	})
	wantContent(t, b, "file", []byte(text))
	_, err := b.Stat(t.Context(), "fil")
	wantError(t, err, fs.ErrNotExist, "fil")
}

func TestHabitsOfFrontEndsPass(t *testing.T) {
	b, s := inMemory(t, storetest.AWS())
	listings := 0
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		w.Header().Set("ETag", `"tag"`)
		switch storetest.KindOf(r) {
		case storetest.List:
			listings++
			return false
		case storetest.GetRange: // status 200, because the range is the whole object
			w.Header().Set("Content-Length", fmt.Sprint(len(text)))
			fmt.Fprint(w, text)
		}
		return true // without a length
	})
	_, err := b.ReadAt(t.Context(), "file", make([]byte, len(text)), 0)
	if err = errors.Join(err, b.Put(t.Context(), "new", nil)); err != nil || listings > 0 {
		t.Errorf("%v, after %d listings", err, listings)
	}
	if file, err := b.Stat(t.Context(), "file"); err != nil || file.Size != int64(len(text)) {
		t.Errorf("without a length: %+v, %v", file, err)
	}
}

// Garage has no document for a bucket without rules.
func TestAnEmptyAnswerAboutRulesNeedsAListing(t *testing.T) {
	b, s := inMemory(t, storetest.AWS())
	for _, status := range []int{http.StatusNotFound, http.StatusNoContent} {
		for _, toAll := range []bool{false, true} {
			s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				empty := toAll || r.URL.Query().Has("lifecycle")
				if empty {
					w.WriteHeader(status)
				}
				return empty
			})
			got, err := b.Expiry(t.Context(), "store/", ".car")
			if got != ExpiryUnclear || (err != nil) != toAll {
				t.Errorf("status %d, to all requests: %v: got %v, %v", status, toAll, got, err)
			}
		}
	}
}

// failingFS is a volume that cannot look up one name.
type failingFS struct {
	fs.FS
	name string
	err  error
}

func (f failingFS) Open(name string) (fs.File, error) {
	if name == f.name {
		return nil, &fs.PathError{Op: "stat", Path: name, Err: f.err}
	}
	return f.FS.Open(name)
}

func TestAFailedLookupFailsTheListing(t *testing.T) {
	dir := t.TempDir()
	d := open(t, dir, Options{}).(directory)
	for _, name := range []string{"a/file", "a/@eaDir/file", "a/.snapshot/1/file", "lost+found/1"} {
		testkit.Must(t, d.Put(t.Context(), name, []byte("x")))
	}
	testkit.Must(t, os.Symlink("nowhere", filepath.Join(dir, "link")))
	wantList(t, d, "", map[string]int64{"a/file": 1, "link": 0})
	for _, name := range []string{"a", "a/file", "link"} {
		for _, failure := range []error{syscall.EIO, syscall.ESTALE, syscall.ETIMEDOUT,
			syscall.ENOTCONN, syscall.EHOSTDOWN} {
			d.files = failingFS{os.DirFS(dir), name, failure}
			_, err := d.List(t.Context(), "")
			wantError(t, err, failure, name)
		}
	}
}

func TestAMissingDirectoryIsCreatedAtMostOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "volume", "folder")
	never, once := open(t, dir+"/", Options{NeverCreate: true}), open(t, dir, Options{})
	refuses := func(f Folder) {
		t.Helper()
		wantError(t, f.Put(t.Context(), "a/file", nil), nil, "mount its volume")
		wantError(t, f.Remove(t.Context(), "a/file"), nil, "mount its volume")
		if _, err := os.Stat(filepath.Dir(dir)); err == nil {
			t.Fatal("the directory was created")
		}
	}
	refuses(never)
	testkit.Must(t, once.Put(t.Context(), "file", nil))
	testkit.Must(t, never.Put(t.Context(), "a/file", nil))
	testkit.Must(t, os.RemoveAll(filepath.Dir(dir)))
	refuses(never)
	refuses(once)
}
