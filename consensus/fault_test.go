package consensus

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// A peer with one damaged byte in its files opens with exactly its old state, or not at all. The
// error then names the directory or file and says that it is damaged. Here no other peer could
// repair the state. A damaged state alone is always rebuilt.
func TestDamagedFilesAreDetected(t *testing.T) {
	t.Parallel()
	pristine, opts, want := damagedPeer(t)
	faults, sound, refused := 0, 0, 0
	for _, name := range peerFiles(t, pristine) {
		for _, at := range faultOffsets(t, filepath.Join(pristine, name)) {
			for _, cut := range []bool{false, true} {
				opts.Dir = filepath.Join(t.TempDir(), "peer")
				testkit.Must(t, os.CopyFS(opts.Dir, os.DirFS(pristine)))
				damageFile(t, filepath.Join(opts.Dir, name), at, cut)
				faults++
				got, err := readDamaged(t, opts)
				switch {
				case err == nil && got == want:
					sound++
				case err == nil:
					t.Errorf("%s, byte %d, cut %v: another state was read without an error", name, at, cut)
				case strings.HasPrefix(name, stateDir+"/"):
					t.Errorf("%s, byte %d, cut %v: the state was not made anew: %v", name, at, cut, err)
				case !strings.Contains(err.Error(), opts.Dir) || !errors.Is(err, ErrCorrupt):
					t.Errorf("%s, byte %d, cut %v: the error does not say which file is damaged: %v", name,
						at, cut, err)
				default:
					refused++
				}
				testkit.Must(t, os.RemoveAll(opts.Dir))
			}
		}
	}
	t.Logf("%d faults: %d without effect on the state, %d refused", faults, sound, refused)
}

// damagedPeer fills a peer's directory with files of every kind: tables, manifest, snapshot,
// several files of the log, and entries after the snapshot.
func damagedPeer(t *testing.T) (dir string, o Options, want string) {
	t.Helper()
	tc := startCluster(t, 1, func(o *Options) { o.SegmentBytes, o.TrailingEntries = 8192, 20 })
	m := tc.peers[0]
	for i := range 60 {
		p := pintest.Plain(i)
		p.Name = "name"
		mustCommit(t, m, pinset.PinOp(p), pinset.SetMemberOp(pintest.Peer(i%3), []byte{byte(i)}))
		if i == 40 {
			testkit.Must(t, compactNow(m.Consensus))
			m.stop()
			m.start()
			tc.awaitReady()
		}
	}
	want = dump(t, m.Consensus)
	m.stop()
	return m.opts.Dir, m.opts, want
}

func peerFiles(t *testing.T, dir string) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(p string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && filepath.Base(p) != "meta.spare" {
			names = append(names, p)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// faultOffsets returns where to damage a file: a sample, or many places with FAULT_ALL.
func faultOffsets(t *testing.T, path string) []int {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	size := len(strings.TrimRight(string(b), "\x00"))
	places := 5
	if os.Getenv("FAULT_ALL") != "" {
		places = 100
	}
	r := rand.New(rand.NewPCG(uint64(size), 1)) // repeatable on purpose
	var all []int
	for i := range min(places, size) {
		first, end := i*size/places, max((i+1)*size/places, i*size/places+1)
		all = append(all, min(size-1, first+r.IntN(end-first)))
	}
	return all
}

func damageFile(t *testing.T, path string, at int, cut bool) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if cut {
		b = b[:at]
	} else {
		b[at] ^= 1 << (at % 8)
	}
	testkit.Must(t, os.WriteFile(path, b, 0o600))
}

// readDamaged opens a peer and reads its whole state.
func readDamaged(t *testing.T, o Options) (state string, err error) {
	t.Helper()
	var mu sync.Mutex
	var fatal []error
	o.Fatal = func(err error) {
		mu.Lock()
		defer mu.Unlock()
		fatal = append(fatal, err)
	}
	c, err := Open(o)
	if err != nil {
		return "", err
	}
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		// Closing writes the remaining data, which may also detect the damage.
		err = errors.Join(append(fatal, err, c.Close())...)
	}()
	select {
	case <-c.Ready(t.Context()):
	case <-limit(t).Done():
		return "", errors.New("the peer did not become ready")
	}
	var b strings.Builder
	err = c.machine.Backup(&b)
	return b.String(), err
}
