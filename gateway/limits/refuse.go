package limits

import (
	"math"
	"net/http"
	"strconv"
	"time"
)

// Kind is the kind of a refusal, for metrics.
type Kind string

// Kinds of refusals.
const (
	KindShape    Kind = "shape"    // the form of the request is not accepted
	KindRate     Kind = "rate"     // a client sends too many requests a second
	KindClient   Kind = "client"   // a client has too many running requests
	KindFull     Kind = "full"     // no slot is free
	KindYields   Kind = "yields"   // a stuck request gave way to another
	KindDuration Kind = "duration" // the response took too long
	KindStalled  Kind = "stalled"  // no content arrived in time
	KindSize     Kind = "size"     // the response is too large
	KindBroken   Kind = "broken"   // content was missing in the middle of the response
	KindStopped  Kind = "stopped"  // the peer is stopping
)

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{KindShape, KindRate, KindClient, KindFull, KindYields, KindDuration, KindStalled,
		KindSize, KindBroken, KindStopped}
}

// refusal is the reason why a request is refused or ended.
type refusal struct {
	kind   Kind
	status int
	reason string
	retry  time.Duration // when to retry; 0: never
}

// Error implements error.
func (f *refusal) Error() string { return f.reason }

// ignoreRefusal ignores refusals.
func ignoreRefusal(Kind) {}

// send writes the refusal. No cache may store the response.
func (f *refusal) send(w http.ResponseWriter) {
	h := w.Header()
	for _, ofContent := range []string{"Content-Range", "Etag", "X-Ipfs-Roots"} {
		h.Del(ofContent)
	}
	h.Set("Cache-Control", "no-store")
	if f.retry > 0 {
		h.Set("Retry-After", strconv.Itoa(int(math.Ceil(f.retry.Seconds()))))
	}
	http.Error(w, f.reason, f.status)
}
