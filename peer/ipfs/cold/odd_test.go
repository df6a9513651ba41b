package cold

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func TestAPlaceIsNeverCreated(t *testing.T) {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "packs")
	p := New(Options{Place: dir})
	s, err := p.Open(t.TempDir())
	testkit.Must(t, err)
	defer s.Close()
	refuses := func() {
		t.Helper()
		_, listErr := s.Packs(ctx)
		_, surveyErr := p.Stores(ctx)
		for i, err := range []error{s.Renew(ctx, Owner{}, false), s.Upload(ctx, NewName(), nil, nil),
			s.Ping(ctx), s.Remove(ctx, NewName()), listErr, surveyErr} {
			if err == nil || !strings.Contains(err.Error(), "mount its volume") {
				t.Errorf("request %d: %v", i, err)
			}
		}
	}
	refuses()
	testkit.Must(t, os.Mkdir(dir, 0o700)) // that fails if the store has created it
	testkit.Must(t, s.Renew(ctx, Owner{}, false))
	testkit.Must(t, os.Rename(dir, dir+".away"))
	refuses()
	testkit.Must(t, os.Rename(dir+".away", dir))
	testkit.Must(t, s.Renew(ctx, Owner{}, false))
}

func TestFilesOfOthersAreNoPartOfAStore(t *testing.T) {
	ctx, token := t.Context(), "1700000000-"+randomHex(idBytes)
	for kind, p := range map[string]*Place{"directory": New(Options{Place: t.TempDir()}),
		"bucket": placeIn(storetest.New(storetest.AWS()))} {
		s, _ := storeIn(t, p, Owner{}, []byte("pack"))
		for dir, own := range map[string]string{tokenDir: token, packsDir: NewName() + packSuffix,
			listsDir: NewName() + listSuffix} {
			for _, name := range []string{".DS_Store", "Thumbs.db", "desktop.ini", ".nfs0001", "._" + own,
				"_$folder$", ".snapshot/daily/" + own, "@eaDir/" + own, "lost+found/" + own, "old/" + own} {
				testkit.Must(t, p.put(ctx, s.path(dir, name), []byte("x")))
			}
		}
		testkit.Must(t, errors.Join(s.CheckTokens(ctx), s.Renew(ctx, Owner{}, true)))
		packs, packsErr := s.Packs(ctx)
		lists, listsErr := s.Lists(ctx)
		all, err := p.Stores(ctx)
		testkit.Must(t, errors.Join(packsErr, listsErr, err))
		if s.Rounds().OtherDisk || len(packs.Objects) != 1 || len(lists.Objects) != 1 ||
			all[0].Packs != 1 {
			t.Errorf("%s: %+v, %v, %v, %+v", kind, s.Rounds(), packs, lists, all)
		}
		testkit.Must(t, p.put(ctx, s.path(tokenDir, token), nil))
		testkit.Must(t, s.Renew(ctx, Owner{}, true))
		if !s.Rounds().OtherDisk {
			t.Errorf("%s: the token of another disk does not count", kind)
		}
	}
}

func TestAListingWithoutTheNewTokenIsAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := storetest.New(storetest.AWS())
		s, _ := storeIn(t, placeIn(bucket), Owner{}, nil)
		for _, lag := range []time.Duration{time.Minute, 10 * time.Second} {
			until := time.Now().Add(lag)
			bucket.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				lags := storetest.KindOf(r) == storetest.List && time.Now().Before(until)
				if lags {
					fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
				}
				return lags
			})
			err := s.Renew(t.Context(), Owner{}, true)
			if (err == nil) != (lag < maxListingLag) || s.Rounds().OtherDisk {
				t.Errorf("with a lag of %s: %v, %+v", lag, err, s.read())
			}
		}
	})
}
