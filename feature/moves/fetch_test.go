package moves

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// A gateway is asked only for content that gets a pin, and only once.
func TestOnlyWhatIsPinnedIsFetched(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	var mu sync.Mutex
	var asked []string
	texts := make(map[string]string)
	row := func(text, options string) string {
		texts[testkit.BlockCID(text)] = text
		return fmt.Sprintf(`{"cid":%q,%s}`, testkit.BlockCID(text), options)
	}
	list := strings.Join([]string{
		row("wanted", `"name":"first"`),
		row("wanted", `"name":"second"`),
		row("expired", `"expire_at":"2020-01-01T00:00:00Z"`),
		row("nine copies", `"replication_factor_min":9,"replication_factor_max":9`),
		row("long name", fmt.Sprintf(`"name":%q`, strings.Repeat("n", pinBytes))),
	}, "\n")
	gateway := serveHTTP(t, func(w http.ResponseWriter, req *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		text := texts[path.Base(req.URL.Path)]
		asked = append(asked, text)
		_, _ = w.Write(testkit.TextCAR(text))
	})
	q := api.MoveRequest{List: list, Gateways: []string{gateway}}
	t.Run("dry", func(t *testing.T) {
		dry := q
		dry.DryRun = true
		r.expect(t, dry, counts{pins: 1, pending: 1, refused: 2})
	})
	done := r.expect(t, q, counts{pins: 1, refused: 2})
	contains(t, done.Notes, "skipped 1 pin that had expired")
	mu.Lock()
	defer mu.Unlock()
	if len(asked) != 1 || done.Bytes != uint64(len("wanted")) {
		t.Errorf("the gateway has sent %q, which counts as %d bytes", asked, done.Bytes)
	}
	if name := r.pinned(t, testkit.BlockCID("wanted")).Name; name != "first" {
		t.Errorf("the pin is called %q, want its first name", name)
	}
}

// Files and downloads that run side by side may have the same block.
func TestSharedBlockCountsOnce(t *testing.T) {
	t.Parallel()
	r := newRun(newIdleRig(t).Moves, move{})
	var want uint64
	for i := range 20 {
		b := testkit.RawBlock(multihash.SHA2_256, make([]byte, 100<<10+i))
		want += uint64(len(b.RawData()))
		var storing sync.WaitGroup
		for range workers {
			storing.Go(func() {
				if err := r.store(t.Context(), b); err != nil {
					t.Error(err)
				}
			})
		}
		storing.Wait()
	}
	if r.record.Bytes != want {
		t.Errorf("copied %d bytes, want %d", r.record.Bytes, want)
	}
}
