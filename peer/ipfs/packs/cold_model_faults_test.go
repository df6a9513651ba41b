package packs

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// proxyFault is a way in which a proxy answers wrongly about packs and lists, in a form that only
// the store can tell from the truth.
type proxyFault = int32

const (
	noFault       proxyFault = iota
	wrongBytes               // in all reads
	wrongBlocks              // in all reads, except for the header of a pack
	emptyListings            // of packs and lists
	hiddenObjects            // emptyListings, and each object is missing
	proxyFaults
)

// throughProxy sends a request to a bucket through a proxy with a fault.
func throughProxy(bucket *storetest.Store, fault proxyFault,
	r *http.Request) (*http.Response, error) {
	kind, subject := storetest.KindOf(r), r.URL.Path+r.URL.Query().Get("prefix")
	if !strings.Contains(subject, "/packs/") && !strings.Contains(subject, "/lists/") {
		fault = noFault
	}
	isRead := kind == storetest.Get || kind == storetest.GetRange
	own := httptest.NewRecorder()
	switch {
	case fault >= emptyListings && kind == storetest.List:
		fmt.Fprint(own, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
		return own.Result(), nil
	case fault == hiddenObjects && (isRead || kind == storetest.Head):
		storetest.Refusal{Status: http.StatusNotFound, Code: "NoSuchKey"}.Write(own)
		return own.Result(), nil
	}
	answer, err := bucket.Client().Transport.RoundTrip(r)
	alters := isRead && (fault == wrongBytes || fault == wrongBlocks)
	if err != nil || !alters || answer.StatusCode >= http.StatusMultipleChoices {
		return answer, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	from := 0
	for _, start := range []string{header, header[1:]} {
		if fault == wrongBlocks && bytes.HasPrefix(body, []byte(start)) {
			from = len(start)
		}
	}
	clear(body[from:])
	answer.Body = io.NopCloser(bytes.NewReader(body))
	return answer, err
}

// readWrongly lets a disk read and verify while the proxy has its fault.
func (m *placeModel) readWrongly(d *modelDisk) {
	for _, n := range slices.Sorted(maps.Keys(d.needed)) {
		if m.random.IntN(3) == 0 {
			_, _ = d.Get(Cached, m.all[n].Hash)
		}
	}
	if m.random.IntN(3) == 0 {
		_ = d.Tier().Verify(m.t.Context(), func(Progress) {})
	}
}

// heal runs the loops of the two minutes after a fault.
func (m *placeModel) heal(d *modelDisk) {
	steps := d.steps
	d.steps = math.MaxInt
	for range 2 {
		d.probes(1)
		_ = d.cold.recheck(m.t.Context()) // check sees its effects
	}
	d.probes(1)
	d.steps = steps
}

// damageAndAddAgain damages all objects. After one read has noticed that, the disk gets all its
// blocks again, and must have them. The damage then ends, because the snapshots need the objects.
func (m *placeModel) damageAndAddAgain(d *modelDisk) {
	defer func(steps int) { d.steps = steps }(d.steps)
	d.steps = math.MaxInt
	needed := slices.Sorted(maps.Keys(d.needed))
	first := slices.IndexFunc(needed, func(n int) bool {
		_, cold := d.ColdSize(m.all[n].Hash)
		return cold
	})
	if first < 0 {
		return
	}
	for _, key := range d.objects("packs") {
		content, _ := m.bucket.Get(key)
		defer m.bucket.Put(key, content)
		m.bucket.Put(key, append([]byte(header), make([]byte, len(content)-len(header))...))
	}
	want(m.t, d.Store, []Block{m.all[needed[first]]}, 0, "with damaged objects")
	for _, n := range needed {
		testkit.Must(m.t, d.Put(Kept, m.all[n]))
	}
	testkit.Must(m.t, d.Sync())
	m.check("after damage and a second add", d)
}
