package itest

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// gatedReader blocks until its context ends, and is then empty.
type gatedReader struct{ ctx context.Context }

func (g gatedReader) Read([]byte) (int, error) {
	<-g.ctx.Done()
	return 0, io.EOF
}

// With the default settings, a paused add ends only if another one needs its memory or its space.
func TestPausedAdds(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("takes minutes: run make fault-lines")
	}
	for name, row := range map[string]struct {
		flag         string // of the peer
		command      string // of the other upload
		mib          int
		status, text string // of the paused add
	}{
		"plenty of room": {"--storage-max=1GB", "add", 40, "200", `"Hash"`},
		"fast neighbour": {"--api-upload-mib=20", "add", 40, "200", `"Hash"`},
		"no memory":      {"--api-upload-mib=40", "block/put?allow-big-block=true", 8, "503", "too slow"},
		"no space":       {"--storage-max=60MiB", "add", 40, "503", "must free space"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := NewManualCluster(t, "").Join("peer", row.flag)
			form, contentType := FileForm(testkit.Noise(1, 8<<20))
			rig, whole := &budgetRig{contentType: contentType}, form.Bytes()
			paused, resume := context.WithCancel(t.Context())
			defer resume()
			response := make(chan string, 1)
			go func() {
				response <- rig.send(uploadRoute{method: "POST", url: p.API + "/api/v0/add"},
					io.MultiReader(bytes.NewReader(whole[:1<<20]), gatedReader{paused},
						bytes.NewReader(whole[1<<20:])), len(whole))
			}()
			p.mustAdd(t, testkit.Noise(2, 40<<20), "pin=false") // the paused add protects this garbage
			select {
			case early := <-response:
				t.Fatalf("the paused add has ended without need: %s", early)
			case <-time.After(70 * time.Second):
			}
			_, err := p.RPC("repo/gc") // begins a generation, or the next upload would protect it too
			testkit.Must(t, err)
			_, err = p.Upload(row.command, testkit.Noise(3, row.mib<<20))
			testkit.Must(t, err)
			resume()
			testkit.Must(t, hasParts(<-response, row.status, row.text))
			if logged := strings.Contains(p.log(t), "refused or ended"); logged != (row.status == "503") {
				t.Errorf("the log reports an ended upload: %t", logged)
			}
		})
	}
}
