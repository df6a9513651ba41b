package itest

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

// Three peers get one of everything, and lose their leader. The survivors give the same answers as
// before, and accept writes through every API. The old leader returns and serves those writes.
// This is the cluster of `make test`. `make test-more` runs it with the race detector.
func TestEveryAPIOutlivesTheLeader(t *testing.T) {
	t.Parallel()
	s := startSite(t, 3, newDirectory(t))
	e := fillInventory(s)
	want := e.record()

	leader := s.Leader()
	s.Kill(leader)
	s.AwaitReady(s.running()...)
	e.expect("without the old leader", want, 0)
	e.finishUploads()

	names := []string{"one", "two", "three", "four"}
	e.mustS3(scribe, "PUT /writer", nil)
	testkit.Must(t, errors.Join(syncs.Parallel(names, e.writeThroughEveryAPI)...))

	s.RestartReady(leader)
	s.awaitHeld()
	for _, name := range names {
		for request, content := range map[string]string{
			"rpc files/read?arg=/" + name:  "file",
			"s3 /writer/" + name:           "object",
			"gateway /ipns/" + name + "/a": "site",
		} {
			got, err := e.runQuery(leader, query{scribe, request})
			if err := errors.Join(err, contains(got, string(itemContent(content+" "+name)))); err != nil {
				t.Errorf("%s on the old leader: %.200v", request, err)
			}
		}
	}
	if list, err := leader.As(e.tokens[scribe]).PinRequests(anyStatus); err != nil ||
		list.Count != len(names) {
		t.Errorf("the old leader lists %d pinning requests, want %d: %v", list.Count, len(names), err)
	}
}

// writeThroughEveryAPI makes a file, an object, a pinning request and a website with one name.
func (inv *inventory) writeThroughEveryAPI(name string) error {
	p := inv.as(scribe)
	cid, err := p.AddTree(map[string][]byte{"a": itemContent("site " + name)})
	if err != nil {
		return fmt.Errorf("add the site %s: %w", name, err)
	}
	_, pinErr := p.Do(http.MethodPost, "/pins/"+cid+"?name="+name)
	_, requestErr := p.RequestPin(cid, name)
	_, publishErr := p.post("/names/"+name, fmt.Sprintf(`{"cid":%q}`, cid))
	return errors.Join(pinErr, requestErr, publishErr,
		p.WriteFile("/"+name, itemContent("file "+name)),
		(&writes{inv}).object("PUT /writer/"+name, itemContent("object "+name)))
}
