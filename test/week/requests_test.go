package week

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/itest"
)

// requests are the account's requests to the pinning service, including its uploads.
type requests struct {
	*account
	made map[string]request // by ID
}

type request struct {
	name    string
	content *content
}

func newRequests(a *account) feature { return &requests{a, make(map[string]request)} }

func (f *requests) steps() []step {
	return []step{{3, f.request}, {1, f.upload}, {2, f.uploadByLink}, {6, f.removeAny}}
}

// request asks for a pin. Each attempt that takes effect is a request of its own.
func (f *requests) request() {
	file, ok := f.held()
	if !ok {
		return
	}
	name := f.fresh("request")
	f.create(name, file, change[[]string]{what: "request", overQuota: f.exceedsQuota(file),
		apply: oneMore(file),
		send:  func(p peer) error { return errorOf(p.RequestPin(file.cid, name)) }})
}

func oneMore(file *content) func([]string) []string {
	return func(cids []string) []string { return append(slices.Clip(cids), file.cid) }
}

// drawChunk returns a file of one block, which has the same CID in an upload as in an add.
func (f *requests) drawChunk() *content {
	for {
		if file := f.draw(); len(file.data) <= chunkSize {
			return file
		}
	}
}

// upload is like request, but sends the file. A full quota may refuse it before its CID is known.
func (f *requests) upload() {
	name, file := f.fresh("upload"), f.drawChunk()
	f.create(name, file, change[[]string]{what: "upload", overQuota: f.full(), apply: oneMore(file),
		send: func(p peer) error { return p.UploadRequest(name, file.data) }})
}

// uploadByLink lets a visitor upload. All attempts together make one request at most.
func (f *requests) uploadByLink() {
	name, file := f.fresh("upload"), f.drawChunk()
	var link string
	issue := func(p peer) (err error) {
		link, err = p.UploadLink(`{"expires": "1h"}`)
		return err
	}
	f.insist("upload-link "+name, issue)
	f.create(name, file, change[[]string]{what: "upload-by-link", overQuota: f.full(),
		apply: becomes([]string{file.cid}),
		send: func(p peer) error {
			_, err := p.UploadByLink(link, name, file.data)
			switch status := statusOf(err); {
			case status == http.StatusGone && strings.Contains(err.Error(), "too many uploads"):
				f.insist("upload-link "+name, issue) // full disks have used up its tries
			case status != http.StatusTooManyRequests: // 429: an earlier attempt is still running
				return allow(http.StatusConflict, err)
			}
			return errors.New(err.Error()) // an error without a status is retried
		}})
}

// create performs a change of the CIDs that the requests with a new name have, and records these.
func (f *requests) create(name string, file *content, ch change[[]string]) {
	var latest itest.PinList
	ch.what += " " + name + " " + file.cid
	ch.look = func(p peer) (cids []string, err error) {
		latest, err = p.PinRequests("name="+name, "limit=1000")
		for _, r := range latest.Results {
			cids = append(cids, r.Pin.Cid)
		}
		return cids, err
	}
	perform(f.caller, ch)
	for _, r := range latest.Results {
		f.made[r.RequestID] = request{name, file}
		// The content is promised only from this status on.
		await(f.caller, "status of "+name+" "+file.cid, "pinned", func(p peer) (string, error) {
			now, err := p.PinRequest(r.RequestID)
			return now.Status, err
		})
	}
}

func (f *requests) removeAny() {
	if id, ok := pick(f.worker, f.made); ok {
		f.remove(id)
	}
}

func (f *requests) remove(id string) {
	r := f.made[id]
	_, done := perform(f.caller, change[bool]{what: "remove-request " + r.name + " " + r.content.cid,
		before: true, apply: becomes(false),
		send: func(p peer) error { return p.DeleteRequest(id) },
		look: func(p peer) (bool, error) {
			list, err := p.PinRequests("name="+r.name, "limit=1000")
			return slices.ContainsFunc(list.Results,
				func(r itest.PinRequest) bool { return r.RequestID == id }), err
		}})
	if done {
		delete(f.made, id)
	}
}

func (f *requests) holdings() (all []holding) {
	for _, id := range sorted(f.made) {
		all = append(all, holding{what: f.made[id].name, content: f.made[id].content, claim: id})
	}
	return all
}

func (f *requests) check() {
	var want []string
	for _, id := range sorted(f.made) {
		want = append(want, fmt.Sprint(id, " ", f.made[id].name, " ", f.made[id].content))
	}
	expect(f.caller, "the requests of "+f.name, want, listRequests)
	// A recent request shows another status again while a holder is away, or a new one fetches.
	// The first list names only the wrong requests, so a failure shows their steps.
	await(f.caller, "the unpinned requests of "+f.name, nil, func(p peer) ([]string, error) {
		return requestsIn(p, "queued,pinning,failed")
	})
	await(f.caller, "the pinned requests of "+f.name, want, func(p peer) ([]string, error) {
		return requestsIn(p, "pinned")
	})
}

func (f *requests) giveTo(other feature) { move(f.made, other.(*requests).made) }

func (f *requests) clear() {
	for _, id := range sorted(f.made) {
		f.remove(id)
	}
}

func listRequests(p peer) ([]string, error) { return requestsIn(p, "queued,pinning,pinned,failed") }

func requestsIn(p peer, statuses string) (lines []string, err error) {
	list, err := p.PinRequests("limit=1000", "status="+statuses)
	for _, r := range list.Results {
		lines = append(lines, fmt.Sprint(r.RequestID, " ", r.Pin.Name, " ", r.Pin.Cid))
	}
	slices.Sort(lines)
	return lines, err
}
