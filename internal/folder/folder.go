// Package folder reads and writes the files of a directory, or of a prefix in an S3 bucket. Moves,
// backups and cold packs use it.
//
// A file appears complete or not at all, and is durable when its write returns. Uploads carry a
// checksum, so buckets with Object Lock accept them. Requests to a bucket are retried for a few
// seconds, or for five minutes if it asks to slow down. They follow the bucket to its region. This
// is the program's only client of S3.
//
// An odd answer, such as a proxy's web page or a failed stat, is an error of its own. It never
// becomes a missing or short file, a shorter listing, or a successful write. Only the caller can
// tell whether the bytes of a file are right.
//
// Start reading at [Folder].
package folder

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/underlay/underlay/api"
)

// Folder is a directory, or a prefix in a bucket. Names are relative to it, and use slashes. Any
// goroutine may call its methods, but only one may write a name at a time.
type Folder interface {
	// List returns the files at any depth below dir, by their names; "" is the whole folder. A
	// missing dir is empty. If the folder's directory or bucket is missing, the error is
	// [fs.ErrNotExist]. A directory also lists interrupted writes, whose names end with
	// [PartialSuffix]. It leaves out the volume's own directories, such as lost+found.
	List(ctx context.Context, dir string) (map[string]File, error)
	// Open returns the content of a file. If the file is missing, the error is [fs.ErrNotExist].
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// ReadAt fills p like [io.ReaderAt]. It returns [io.EOF] if the file ends before p is full.
	ReadAt(ctx context.Context, name string, p []byte, offset int64) (int, error)
	// Create writes a file as a stream, and creates the directories above it. It replaces an
	// existing file. If write fails, Create returns its error and changes no file. A file above
	// 78 GiB needs [SetSizeHint].
	Create(ctx context.Context, name string, write func(io.Writer) error) error
	// Put is Create for content in memory, up to 5 GB. It copies nothing, and sends one request.
	Put(ctx context.Context, name string, data []byte) error
	// Remove deletes a file. A missing file is no error, but a missing bucket or volume is.
	Remove(ctx context.Context, name string) error
}

// Direct is a Folder that this process reaches by itself.
type Direct interface {
	Folder
	// Stat describes one file. If the file is missing, the error is [fs.ErrNotExist].
	Stat(ctx context.Context, name string) (File, error)
}

// File describes a file in a listing.
type File struct {
	Size int64
	// Archived is set for an object in a class of storage that must be restored before each use.
	Archived bool
}

// Errors that callers handle.
var (
	// ErrArchived refuses to read an intact object. It is readable again once it is restored.
	ErrArchived = errors.New("it is in an archive class of storage")
	// ErrFull refuses a write for which the disk, the bucket or a quota has no free space.
	ErrFull = errors.New("there is no room left")
	// ErrLocked refuses to remove or replace an object until the bucket's lock on it ends.
	ErrLocked = errors.New("the bucket has locked it")
	// ErrKeyRefused reports an unknown key, a wrong secret, or an expired session.
	ErrKeyRefused = errors.New("the bucket refuses the key")
	// ErrTooLarge refuses a file that needs more parts than a bucket allows. See [SetSizeHint].
	ErrTooLarge = errors.New("the file is too large for an upload to a bucket")
)

// Options say how to reach a folder. All are optional.
type Options struct {
	// S3 is the access to a bucket. Without an endpoint and a key, the peer's own AWS settings
	// apply. The peer's credentials never go to an endpoint that is given here.
	S3 api.S3Access
	// Client sends the requests to a bucket. The default connects to any address, and follows
	// HTTP_PROXY, HTTPS_PROXY and NO_PROXY.
	Client *http.Client
	// Data is the peer's data directory. A write never fills its disk.
	Data string
	// NeverCreate refuses writes while the folder's directory is missing. Without it, a write creates
	// the directory, unless the Folder has seen it before.
	NeverCreate bool
	// OnThrottle is called before each pause for a bucket that asks to slow down, from any goroutine.
	OnThrottle func(why error)
}

// Access is the stored form of api.S3Access, for the records of moves and backups.
type Access struct {
	Endpoint string `json:"endpoint,omitempty"`
	Region   string `json:"region,omitempty"`
	Key      string `json:"key,omitempty"`
	Secret   string `json:"secret,omitempty"`
	Session  string `json:"session,omitempty"`

	BucketInHost bool `json:"bucket_in_host,omitempty"`
}

// Open returns the folder at a path, or at s3://BUCKET/PREFIX. The folder need not exist.
func Open(ctx context.Context, place string, o Options) (Direct, error) {
	if !IsBucket(place) {
		d := directory{path: filepath.Clean(place), data: o.Data, files: os.DirFS(place),
			mustExist: new(atomic.Bool)}
		d.mustExist.Store(o.NeverCreate)
		return d, nil
	}
	b, err := openBucket(ctx, place, o)
	if err != nil {
		return nil, err
	}
	return b, nil
}

// IsBucket reports whether a place has the form s3://BUCKET or s3://BUCKET/PREFIX.
func IsBucket(place string) bool {
	name, ok := strings.CutPrefix(place, "s3://")
	return ok && name != "" && name[0] != '/'
}
