package pages

import "net/http"

// NotReady explains that this peer's state does not allow a request. Visitors see the text of why,
// so it must have no details about the cluster.
func NotReady(why error) *Cause {
	out := newProblem("Not available at the moment", "The gateway cannot answer this request now.",
		"Try again in a second.")
	out.Detail = why.Error()
	return &Cause{why, http.StatusServiceUnavailable, out}
}
