package buckets_test

import (
	"cmp"
	"fmt"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/s3/buckets"
)

// BenchmarkList lists 1,000 of BENCH_KEYS keys through the handler of the S3 API.
func BenchmarkList(b *testing.B) {
	n, _ := strconv.Atoi(os.Getenv("BENCH_KEYS"))
	n = cmp.Or(n, 1_000_000)
	store := buckets.OpenStore(b)
	store.Make(b, "many", buckets.Settings{Documents: map[string]string{
		"grants": `[{"Permission": "READ", "Access": "all-users", "Type": "Group"}]`,
	}}).Fill(b, n, func(i int) string {
		return fmt.Sprintf("data/%04d/%07d", max(0, i-1000)*1000/(n-1000), i)
	})
	api, err := s3.NewHandler(s3.HandlerOptions{Buckets: store, Region: "us-east-1"})
	if err != nil {
		b.Fatal(err)
	}
	for name, prefix := range map[string]string{"objects": "data/0000/", "folders": "data/"} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				w := httptest.NewRecorder()
				api.ServeHTTP(w, httptest.NewRequest("GET", "/many?list-type=2&delimiter=/&prefix="+prefix,
					nil))
				if !strings.Contains(w.Body.String(), "<KeyCount>1000<") {
					b.Fatalf("got %.500s, want 1000 entries", w.Body)
				}
			}
		})
	}
}
