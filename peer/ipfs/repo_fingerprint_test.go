package ipfs

import (
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// The next start counts a loss unless the stop has saved both stores that list the content.
func TestMarkOfWholePinsNeedsSavedStores(t *testing.T) {
	testkit.Must(t, loadPlugins())
	for readOnly, losses := range map[string]uint64{"": 0, pinDir: 1, datastoreDir: 1} {
		t.Run(readOnly, func(t *testing.T) {
			o := Options{Dir: filepath.Join(t.TempDir(), "ipfs"), BuildConfig: buildConfig()}
			open := func() nodeRepo {
				r, err := openRepo(o)
				testkit.Must(t, err)
				return r.(nodeRepo)
			}
			r, cure := open(), func() {}
			r.blocks.(packStore).MarkChecked(r.blocks.Losses(), true)
			if readOnly != "" {
				cure = testkit.MakeReadOnly(t, filepath.Join(o.Dir, readOnly))
			}
			testkit.Must(t, r.Close())
			cure()
			r = open()
			if got := r.blocks.Losses().Unlisted; got != losses {
				t.Errorf("the next start counts %d losses, want %d", got, losses)
			}
			testkit.Must(t, r.Close())
		})
	}
}
