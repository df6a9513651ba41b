package main

import (
	"cmp"
	"net/http"

	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/memory"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/rpc"
	"github.com/underlay/underlay/proxy/upload"
)

// uploadBudget returns the budget that the uploads through all APIs share.
func (d *daemon) uploadBudget() *upload.Budget {
	bytes := cmp.Or(int64(d.conf.API.UploadMiB)<<20, memory.Limit()/3)
	return upload.NewBudget(bytes, d.conf.API.StallTimeout, d.log(logging.API))
}

// uploadCost returns the most memory for an authorized request that may add content, and 0 for all
// other requests. A preflight has the row of its command, but passes without a credential.
func (d *daemon) uploadCost(r *http.Request) int64 {
	row, _ := d.guard.Row(r)
	if r.Method == http.MethodOptions || !row.Adds && row.Needs&access.Add == 0 {
		return 0
	}
	return rpc.UploadCost(r)
}

// pinningCost is uploadCost for the pinning service's own listener.
func pinningCost(r *http.Request) int64 {
	if r.Method != http.MethodPost || r.URL.Path != "/uploads" {
		return 0
	}
	return upload.UsualCost
}

// forwardedCost is uploadCost for the requests of members. Their own transfers cost nothing.
func forwardedCost(r *http.Request) int64 {
	if r.Method == http.MethodOptions || !isForwarded(r) {
		return 0
	}
	return rpc.UploadCost(r)
}
