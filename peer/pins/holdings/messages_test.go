package holdings

import (
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

// FuzzRequests checks that a message is refused, or reads the same after it is written again.
func FuzzRequests(f *testing.F) {
	fuzztest.Add(f, awaitRequestCodec().Append(nil, reconcile.AwaitRequest{Cid: someCID(f), Index: 300,
		Timeout: time.Second, Origin: "id"}))
	fuzztest.Add(f, awaitReplyCodec().Append(nil, reconcile.AwaitReply{Held: true, Blocks: 3, Error: "why"}))
	fuzztest.Add(f, queryCodec().Append(nil, queryRequest{reconcile.StatusQuery{Index: 300,
		Cids: []clusterapi.Cid{someCID(f), someCID(f)}}, "id"}))
	fuzztest.Add(f, reportRecord{recordDiffers, "key", clusterapi.PinInfoShort{Status: clusterapi.TrackerStatusPinning,
		TS: time.Unix(1, 2), Error: "text"}, pinstatus.Progress{Nodes: 1, Bytes: 2}}.append(nil))
	fuzztest.Add(f, reportRecord{kind: recordPassed, key: "key"}.append(nil))
	fuzztest.Add(f, reportRecord{kind: recordEnd}.append(nil))
	fuzztest.Add(f, []byte{recordDiffers, 0xff, 0xff, 0xff, 0xff, 0x0f})
	fuzztest.Add(f, []byte(strings.Repeat("\xff", 40)))
	fuzztest.Add(f, []byte("\x02{}"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		testkit.CheckCodecRoundTrip(t, "await", raw, awaitRequestCodec())
		testkit.CheckCodecRoundTrip(t, "reply", raw, awaitReplyCodec())
		testkit.CheckCodecRoundTrip(t, "survey", raw, queryCodec())
		testkit.CheckRoundTrip(t, "record", raw, readReportRecord,
			func(r reportRecord) []byte { return r.append(nil) })
		testkit.CheckRoundTrip(t, "self", raw, readSelf, func(self clusterapi.PinInfoShort) []byte {
			text, err := appendSelf(nil, self)
			if err != nil {
				t.Fatalf("what was read cannot be written: %v", err)
			}
			return text
		})
	})
}
