package moves

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/testkit"
)

func TestBadRequestsChangeNothing(t *testing.T) {
	t.Parallel()
	type request = api.MoveRequest
	r, dir := newIdleRig(t), t.TempDir()
	for _, c := range []struct {
		request request
		want    string
	}{
		{request{}, "exactly one of"},
		{request{From: dir, To: dir}, "exactly one of"},
		{request{From: dir, List: "x"}, "exactly one of"},
		{request{From: "http://ann:se/cret@old.example"}, "percent-encode"},
		{request{List: "x", Gateways: []string{"http://ann:se#cret@g.example"}}, "percent-encode"},
		{request{List: "x", Token: strings.Repeat("t", requestBytes)}, "more than 8192 bytes"},
		{request{List: "x", Patience: "soon"}, "patience:"},
		{request{List: "x", Patience: "10ms"}, "at least 1s"},
		{request{List: "x", Gateways: []string{"g.example"}}, "gateways:"},
		{request{List: "x", Nodes: []string{"/dns/n.example/tcp/4001"}}, "nodes:"},
		{request{From: "s3://b", S3: api.S3Access{Endpoint: "s3.example"}}, "s3.endpoint:"},
		{request{From: "s3://bucket", S3: api.S3Access{BucketInHost: true}}, "s3.bucket_in_host:"},
		{request{From: dir, Lost: true}, "lost requires release"},
		{request{From: dir, Release: true}, "not a kubo repository"},
		{request{From: dir, BlocksOnly: true}, "not a kubo repository"},
		{request{From: dir, Account: "ann"}, "only for an export"},
		{request{From: dir, Kind: api.MoveCluster}, "can only be folder"},
		{request{From: filepath.Join(dir, "absent")}, "must be readable"},
		{request{From: testkit.BlockCID("x")}, "underlay pin add"},
		{request{From: "unknown"}, "ipfs pin remote"},
		{request{To: "relative"}, "absolute path"},
		{request{To: "s3://"}, "absolute path"},
	} {
		_, err := r.Start(operator(t), c.request, false)
		if httperr.Status(err) != http.StatusBadRequest || !strings.Contains(err.Error(), c.want) ||
			strings.Contains(err.Error(), "cret") {
			t.Errorf("%.200v: got %v, want status 400 with %q and no password", c.request, err, c.want)
		}
	}
	if all, err := r.List(operator(t)); err != nil || len(all) > 0 {
		t.Errorf("the moves are %v, %v, want none", all, err)
	}
}

// The rig is idle, so none of these moves runs.
func TestKindAndPlace(t *testing.T) {
	t.Parallel()
	type request = api.MoveRequest
	r := newIdleRig(t)
	dir, err := filepath.EvalSymlinks(testkit.TempTree(t,
		map[string]string{"list": "", "repo/datastore_spec": ""}))
	testkit.Must(t, err)
	testkit.Must(t, os.Symlink("repo", filepath.Join(dir, "link")))
	for _, c := range []struct {
		request     request
		kind, place string
	}{
		{request{To: dir}, api.MoveExport, dir},
		{request{List: "x"}, api.MoveFile, "a list"},
		{request{From: dir + "/"}, api.MoveFolder, dir},
		{request{From: dir + "/list"}, api.MoveFile, dir + "/list"},
		{request{From: dir + "/link"}, api.MoveRepo, dir + "/repo"},
		{request{From: "s3://b/p"}, api.MoveFolder, "s3://b/p"},
		{request{From: "s3://b", Kind: api.MoveFilebase}, api.MoveFilebase, "s3://b"},
		{request{From: "http://old.example:9094"}, api.MoveCluster, "http://old.example:9094"},
		{request{From: "http://a:b@old.example", Token: "t"}, api.MoveCluster, "http://old.example"},
		{request{From: "https://p.example", Token: "t"}, api.MoveService, "https://p.example"},
		{request{From: "https://w.example/l?key=k"}, api.MoveFile, "https://w.example/l"},
	} {
		got, err := r.Start(operator(t), c.request, false)
		if err != nil || got.Kind != c.kind || got.Place != c.place {
			t.Errorf("%+v: got %s at %s, %v, want %s at %s", c.request, got.Kind, got.Place, err, c.kind,
				c.place)
		}
	}
}
