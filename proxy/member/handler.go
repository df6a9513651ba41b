package member

import "net/http"

// Handler serves the requests of other members. rpc is the members' part of the RPC API, rest the
// REST API.
func Handler(rpc, rest http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle(ConsensusPath, rest)
	mux.Handle(VerifyPath, rest)
	mux.Handle("GET /moves/{id}/problems", rest)
	mux.Handle("/", rpc)
	return mux
}
