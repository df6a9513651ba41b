package itest

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// linkRig makes upload links with metadata of its own, by which it finds their uploads.
type linkRig struct {
	*Cluster
	owner string
	links []string
}

func newLinkRig(c *Cluster) *linkRig { return &linkRig{Cluster: c, owner: rand.Text()} }

// link returns a new link. terms are JSON fields, each followed by a comma.
func (r *linkRig) link(issuer *Peer, terms string) string {
	r.t.Helper()
	link, err := issuer.UploadLink(fmt.Sprintf(`{%s "meta": {"owner": %q}}`, terms, r.owner))
	r.must(nil, err)
	r.links = append(r.links, link)
	return link
}

// newImage returns a file that begins like a PNG image, and that no other test has.
func newImage(size int) []byte {
	return append([]byte("\x89PNG\r\n\x1a\n"), testkit.RandomBytes(size)...)
}

// expectOnly checks that the rig's links have made one request, and that all peers serve its file.
func (r *linkRig) expectOnly(made PinRequest, content []byte) {
	r.t.Helper()
	r.Acked(made.Pin.Cid)
	for _, p := range r.running() {
		list, err := p.PinRequests(anyStatus, `meta={"owner":"`+r.owner+`"}`)
		if err != nil || list.Count != 1 || list.Results[0].RequestID != made.RequestID {
			r.t.Errorf("%s lists %+v, %v; want only %+v", p.Name, list, err, made)
		}
		if got, err := p.Fetch("/ipfs/" + made.Pin.Cid); err != nil || !bytes.Equal(got, content) {
			r.t.Errorf("%s serves %d of %d bytes: %v", p.Name, len(got), len(content), err)
		}
	}
}

// expectSpent checks that all peers refuse a link with its first result.
func (r *linkRig) expectSpent(link string, first PinRequest) {
	r.t.Helper()
	for _, p := range r.running() {
		again, err := p.UploadByLink(link, "again.png", newImage(100))
		if !isStatus(err, http.StatusConflict) || again.RequestID != first.RequestID ||
			again.Pin.Cid != first.Pin.Cid {
			r.t.Errorf("a second use on %s: got %+v, %v; want 409 with %+v", p.Name, again, err, first)
		}
	}
}

// expectRefused checks that all peers refuse a file, and make no request.
func (r *linkRig) expectRefused(link string, content []byte, status int) {
	r.t.Helper()
	for _, p := range r.running() {
		if _, err := p.UploadByLink(link, "cat.png", content); !isStatus(err, status) {
			r.t.Errorf("%s: got %v, want %d", p.Name, err, status)
		}
	}
	list, err := r.Peers[0].PinRequests(anyStatus, `meta={"owner":"`+r.owner+`"}`)
	if err != nil || list.Count != 0 {
		r.t.Errorf("after the refusals the requests are %+v, %v", list, err)
	}
}

// expectNoLeak checks that no log and no metric has the token of a link.
func (r *linkRig) expectNoLeak() {
	for _, p := range r.Peers {
		metrics, err := p.Do(http.MethodGet, p.API+"/metrics")
		r.must(nil, err)
		audit, err := p.Do(http.MethodGet, "/audit")
		r.must(nil, err)
		text := p.log(r.t) + string(metrics) + string(audit)
		for _, link := range r.links {
			if _, token, _ := strings.Cut(link, "token="); strings.Contains(text, token) {
				r.t.Errorf("%s has recorded the link %s", p.Name, link)
			}
		}
	}
}

// A link makes one request, or none, whatever its holder does and whichever peers it reaches.
func TestUploadLinks(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "api: {upload_mib: 128, admin_token: "+adminToken+"}\n"+
		"gateway: {without_key: pins, max_concurrent_requests: 8}\nlog: {level: debug}"))
	c.As(adminToken)
	c.awaitUpgrade(c.Peers[0], func(u api.Upgrade) bool { return u.Finished })
	row := func(name string, run func(*linkRig)) sharedTest {
		return sharedTest{name, func(_ *testing.T, c *Cluster) {
			r := newLinkRig(c)
			run(r)
			r.expectNoLeak()
		}}
	}
	runShared(t, c, []sharedTest{
		row("twice", (*linkRig).useTwice),
		row("twice at once", (*linkRig).useTwiceAtOnce),
		row("after its time", (*linkRig).useLate),
		row("after a revocation", func(r *linkRig) {
			id, token, err := r.Peers[0].MakeToken("revoked", `"add"`)
			r.must(nil, err)
			link := r.link(r.Peers[0].As(token), "")
			r.must(r.Peers[0].Do(http.MethodDelete, "/access/tokens/"+id))
			r.expectRefused(link, newImage(100), http.StatusForbidden)
		}),
		row("over its size", func(r *linkRig) {
			link := r.link(r.Peers[0], `"max_bytes": 1000,`)
			r.expectRefused(link, newImage(1000), http.StatusRequestEntityTooLarge)
			r.expectRefused(link, newImage(2<<20), http.StatusRequestEntityTooLarge)
		}),
		row("over the quota", func(r *linkRig) {
			var made struct{ Token string }
			r.Peers[0].postFor(r.t, "/access/tokens",
				`{"name": "small", "scopes": ["add"], "max_bytes": 1000}`, &made)
			r.expectRefused(r.link(r.Peers[0].As(made.Token), ""), newImage(50_000),
				http.StatusInsufficientStorage)
		}),
		row("a disguised page", func(r *linkRig) {
			link := r.link(r.Peers[0], `"types": ["image/*"],`)
			for _, page := range []string{"<!doctype html><script>alert(1)</script>",
				`<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>`} {
				r.expectRefused(link, []byte(page), http.StatusUnsupportedMediaType)
			}
		}),
		row("a denied file", func(r *linkRig) {
			content := newImage(100)
			cid := r.Peers[0].mustAdd(r.t, content, "cid-version=1&only-hash=true")
			r.must(r.Peers[0].post("/deny", `{"rule": "/ipfs/`+cid+`", "status": 451}`))
			r.expectRefused(r.link(r.Peers[0], ""), content, http.StatusUnavailableForLegalReasons)
		}),
		row("200 slow clients", (*linkRig).useSlowly),
		row("the leader dies", (*linkRig).useWhileTheLeaderDies),
	})
}

func testUploadLinkWorksOnce(_ *testing.T, c *Cluster) { newLinkRig(c).useTwice() }

func (r *linkRig) useTwice() {
	link, content := r.link(r.Peers[0], `"types": ["image/*"],`), newImage(100)
	made, err := r.Peers[1].UploadByLink(link, "cat.png", content)
	if err != nil || made.Status != "pinned" || made.Pin.Meta["owner"] != r.owner {
		r.t.Fatalf("got %+v, %v", made, err)
	}
	r.expectSpent(link, made)
	r.expectOnly(made, content)
}

// useTwiceAtOnce ends two uploads together, after two peers have accepted their link.
func (r *linkRig) useTwiceAtOnce() {
	link, contents := r.link(r.Peers[2], ""), [][]byte{newImage(100), newImage(100)}
	var statuses [2]int
	var both sync.WaitGroup
	for i, u := range []*slowUpload{r.begin(r.Peers[0], link, contents[0]),
		r.begin(r.Peers[1], link, contents[1])} {
		both.Go(func() { statuses[i] = u.finish() })
	}
	both.Wait()
	winner, ok := map[[2]int]int{{200, 409}: 0, {409, 200}: 1}[statuses]
	if !ok {
		r.t.Fatalf("got the statuses %v, want 200 and 409", statuses)
	}
	made, _ := r.Peers[2].UploadByLink(link, "cat.png", contents[0]) // expectSpent checks the status
	r.expectSpent(link, made)
	r.expectOnly(made, contents[winner])
}

// useLate waits for the expiry of a link with a file of a wrong type, which cannot spend it.
func (r *linkRig) useLate() {
	link := r.link(r.Peers[0], `"expires": "100ms", "types": ["image/*"],`)
	for _, p := range r.Peers {
		Eventually(r.t, time.Minute, func() error {
			if _, err := p.UploadByLink(link, "a.txt", []byte("text")); !isStatus(err, http.StatusGone) {
				return fmt.Errorf("%s: got %v, want 410", p.Name, err)
			}
			return nil
		})
	}
	r.expectRefused(link, newImage(100), http.StatusGone)
}

// useSlowly begins more uploads than a peer has work slots or memory. The peer still serves a
// reader, a client of its API and fast visitors.
func (r *linkRig) useSlowly() {
	p, content := r.Peers[0], newImage(1<<20)
	var slow []*slowUpload
	for range 200 {
		slow = append(slow, r.begin(p, r.link(p, ""), content))
	}
	file := testkit.RandomBytes(2 << 20)
	if got, err := p.Fetch("/ipfs/" + r.add(p, file, "")); err != nil || !bytes.Equal(got, file) {
		r.t.Errorf("the reader got %d bytes: %v", len(got), err)
	}
	for _, size := range []int{100, 2 << 20} {
		r.must(p.UploadByLink(newLinkRig(r.Cluster).link(p, ""), "fast.png", newImage(size)))
	}
	for _, u := range slow[:199] {
		r.must(nil, u.conn.Close())
	}
	if status := slow[199].finish(); status != http.StatusOK {
		r.t.Errorf("the remaining slow client got %d", status)
	}
	made, _ := p.UploadByLink(r.links[199], "cat.png", content) // expectOnly checks the result
	r.expectOnly(made, content)
}

// useWhileTheLeaderDies uses a link of the leader on a follower. The leader dies during the upload,
// and the visitor repeats it until it has a result.
func (r *linkRig) useWhileTheLeaderDies() {
	leader, content := r.Leader(), newImage(100_000)
	p, link := r.Others(leader)[0], r.link(leader, "")
	u := r.begin(p, link, content)
	r.Kill(leader)
	r.t.Logf("the interrupted upload got %d", u.finish())
	r.AwaitReady(r.running()...)
	var made PinRequest
	Eventually(r.t, 2*time.Minute, func() (err error) {
		if made, err = p.UploadByLink(link, "cat.png", content); isStatus(err, http.StatusConflict) {
			return nil
		}
		return err
	})
	r.expectOnly(made, content)
	r.RestartReady(leader)
	r.expectSpent(link, made)
}

// slowUpload is an upload whose client has sent only the beginning of the body.
type slowUpload struct {
	conn      net.Conn
	responses *bufio.Reader
	rest      []byte
}

// begin returns when the peer has accepted the link, and waits for the rest of the file.
func (r *linkRig) begin(p *Peer, link string, content []byte) *slowUpload {
	r.t.Helper()
	host := strings.TrimPrefix(p.Gateway, "http://")
	conn, err := net.Dial("tcp", host)
	r.must(nil, err)
	r.t.Cleanup(func() { conn.Close() })
	r.must(nil, conn.SetDeadline(time.Now().Add(2*requestTimeout)))
	form, contentType := imageForm("cat.png", content)
	r.must(fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: %s\r\n"+
		"Content-Length: %d\r\nExpect: 100-continue\r\n\r\n", link, host, contentType, form.Len()))
	u := &slowUpload{conn: conn, responses: bufio.NewReader(conn)}
	if status := u.status(); status != http.StatusContinue {
		r.t.Fatalf("%s begins an upload with the status %d", p.Name, status)
	}
	r.must(conn.Write(form.Next(200)))
	u.rest = form.Bytes()
	return u
}

// finish sends the rest, and returns the status.
func (u *slowUpload) finish() int {
	_, _ = u.conn.Write(u.rest) // the status shows a failure
	return u.status()
}

// status returns the status of the next response, or 0.
func (u *slowUpload) status() int {
	resp, err := http.ReadResponse(u.responses, nil)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// expectNoLinks checks that a peer issues no link before the upgrade is finished.
func (s *upgradeStory) expectNoLinks(upgraded *Peer) {
	_, err := upgraded.UploadLink("{}")
	if !isStatus(err, http.StatusConflict) || !strings.Contains(err.Error(), "upgrade") {
		s.t.Errorf("an upload link before the finish: %v, want 409", err)
	}
}

// keepUpload uploads with a token, which needs no finished upgrade. Peers of both releases must
// keep the request, also after a rollback.
func (s *upgradeStory) keepUpload(upgraded *Peer) {
	name, content := rand.Text(), newImage(100)
	s.must(nil, upgraded.UploadRequest(name, content))
	s.kept = append(s.kept, func(p *Peer) {
		list, err := p.PinRequests(anyStatus, "name="+name, `meta={"upload_type":"image/png"}`)
		if err != nil || list.Count != 1 {
			s.t.Fatalf("%s lists the upload %s as %+v, %v", p.Name, name, list, err)
		}
		if got, err := p.Fetch("/ipfs/" + list.Results[0].Pin.Cid); !bytes.Equal(got, content) {
			s.t.Errorf("%s serves %d bytes of the upload %s: %v", p.Name, len(got), name, err)
		}
	})
}
