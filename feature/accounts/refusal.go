package accounts

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	cmds "github.com/ipfs/go-ipfs-cmds"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

// refusal is an error with an HTTP status.
type refusal struct {
	status  int
	code    api.ErrorCode // the API's error code; empty: derived from the status
	text    string
	wait    time.Duration // the value of the header Retry-After
	kubo    bool          // the refusal is sent as plain text, as kubo does
	planted bool          // the request has a session cookie that another page has set
}

func (r *refusal) Error() string { return r.text }

// HTTPStatus is the status of the response.
func (r *refusal) HTTPStatus() int { return r.status }

// ErrorCode is the specific code of the response, if it has one.
func (r *refusal) ErrorCode() api.ErrorCode { return r.code }

func refuse(status int, format string, args ...any) *refusal {
	return &refusal{status: status, text: fmt.Sprintf(format, args...)}
}

// invalid refuses a request with the status 400.
func invalid(format string, args ...any) *refusal {
	return refuse(http.StatusBadRequest, format, args...)
}

// unavailableWait is the Retry-After of a peer without a leader.
const unavailableWait = time.Second

func unavailable(err error) *refusal {
	f := refuse(http.StatusServiceUnavailable, "this peer cannot check the credential now: %s", err)
	f.wait = unavailableWait
	if errors.Is(err, consensus.ErrNoLeader) {
		f.code = api.CodeCredentialUnchecked
	}
	return f
}

func tooManyAttempts(wait time.Duration) *refusal {
	f := refuse(http.StatusTooManyRequests, "too many wrong credentials from this address; "+
		"try again later")
	f.wait = wait
	return f
}

// Dialect writes an error in the form of an API.
type Dialect func(w http.ResponseWriter, r *http.Request, status int, err error)

// Private chooses the dialect by the path, for listeners that serve several APIs.
func Private(w http.ResponseWriter, r *http.Request, status int, err error) {
	switch {
	case strings.HasPrefix(r.URL.Path, access.CommandPath):
		fault.WriteJSON(w, status, cmds.Errorf(cmds.ErrNormal, "%s", err))
	case strings.HasPrefix(r.URL.Path, "/psa/"):
		Pinning(w, r, status, err)
	default:
		fault.WriteREST(w, status, err)
	}
}

// Pinning is the dialect of the pinning service API.
func Pinning(w http.ResponseWriter, _ *http.Request, status int, err error) {
	fault.WritePinning(w, status, "", err.Error())
}

// refuse sends a refusal.
func (d Dialect) refuse(w http.ResponseWriter, r *http.Request, f *refusal) {
	fault.Report(r.Context(), f)
	if f.wait > 0 {
		w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(f.wait.Seconds()))))
	}
	if f.status == http.StatusUnauthorized && !fromScript(r) {
		w.Header()["Www-Authenticate"] = []string{`Bearer realm="underlay"`,
			`Basic realm="underlay", charset="UTF-8"`}
	}
	if f.kubo {
		http.Error(w, f.text, f.status)
		return
	}
	d(w, r, f.status, f)
}
