package packs

import "time"

// placeState says how far the peer trusts its place.
//
//	from            to       when
//	trusted         inDoubt  a start cannot check the place, or needed objects are archived
//	any             down     maxFailedProbes probes in a row have failed
//	down            inDoubt  a probe has succeeded
//	inDoubt, down   trusted  a probe has succeeded, after a clean listing since the latest cause
type placeState uint8

const (
	// placeTrusted: cold blocks count as copies. Only in this state do uploads and deletions begin.
	placeTrusted placeState = iota
	// placeInDoubt: cold blocks are neither lost nor count as copies. Reads are still tried.
	placeInDoubt
	// placeDown is placeInDoubt, but reads fail at once, so that another member is asked.
	placeDown
)

// maxFailedProbes is the number of failed probes in a row after which the place is down.
const maxFailedProbes = 2

// coldTask is a part of the work on cold packs. A failure of those before tending keeps all local
// files.
type coldTask int

const (
	renewing coldTask = iota
	uploading
	cooling
	tending
	takingIn
	coldTasks
)

// placeHealth is the peer's knowledge of its place. None of it survives a restart.
type placeHealth struct {
	// state is changed only by become.
	state placeState
	// doubt is the latest cause of a doubt. It is nil if and only if state is placeTrusted.
	doubt error
	// doubtSince is the time of the latest cause. An earlier listing does not end the doubt.
	doubtSince time.Time

	// failedProbes counts the failed probes in a row. It has reached maxFailedProbes if and only if
	// state is placeDown.
	failedProbes int
	// probeFailure is the error of the last probe. It is nil if and only if failedProbes is 0.
	probeFailure error

	// listed is the beginning of the last complete listing.
	listed time.Time
	// listingDue says that a listing has failed, or that a request has missed an object since the
	// last listing began. The next probe lists the place.
	listingDue bool
	// archived counts the needed packs that the last listing has found archived. A doubt does not
	// end while there are any.
	archived int

	// serving is true while the loops run.
	serving bool
	// renewed says that the last token was written, so the key may write, list and delete. Uploads
	// need it.
	renewed bool
	// proven says that renewed was once true, or that the start has found cold packs. That is enough
	// for files to go.
	proven bool
	// failures has the latest result of each task.
	failures [coldTasks]error
	// unanswered is the time at which a write last asked for an object in vain.
	unanswered time.Time
	// failingSince is the time since which fails is true, or zero. setHealth keeps it.
	failingSince time.Time
}

// become changes the state. cause is a new reason for doubt, or nil to keep the previous one.
func (h *placeHealth) become(to placeState, cause error) {
	switch {
	case to == placeTrusted && h.state != placeTrusted:
		h.doubt = nil
		clear(h.failures[:tending]) // writers wait for the next attempts
	case to != placeTrusted && cause != nil:
		h.doubt, h.doubtSince = cause, time.Now()
	}
	h.state = to
}

// noteDoubt records a reason for doubt. A place that is down stays so.
func (h *placeHealth) noteDoubt(cause error) { h.become(max(h.state, placeInDoubt), cause) }

// noteProbe records the result of a probe.
func (h *placeHealth) noteProbe(err error) {
	h.probeFailure = err
	if err != nil {
		h.failedProbes++
	} else {
		h.failedProbes = 0
	}
	listedClean := h.archived == 0 && !h.listingDue && !h.listed.Before(h.doubtSince)
	switch {
	case h.failedProbes >= maxFailedProbes:
		h.become(placeDown, err)
	case err == nil && listedClean:
		h.become(placeTrusted, nil)
	case err == nil && h.state == placeDown:
		h.become(placeInDoubt, nil)
	}
}

// noteRenewal records the result of the replacement of the token.
func (h *placeHealth) noteRenewal(err error) {
	h.renewed = err == nil
	h.proven = h.proven || h.renewed
}

// trusted reports whether the place is neither in doubt nor down.
func (h placeHealth) trusted() bool { return h.state == placeTrusted }

// fails reports whether the place cannot be read, or takes no packs.
func (h placeHealth) fails() bool {
	return !h.trusted() || h.probeFailure != nil || h.failures[renewing] != nil ||
		h.failures[uploading] != nil
}

// allows reports whether the next upload, or the next deletion of a local file, may begin.
func (h placeHealth) allows(task coldTask) bool {
	return h.trusted() && h.proven && (task != uploading || h.renewed)
}
