package console

import (
	"slices"

	"github.com/underlay/underlay/proxy/access"
)

// accessRows returns the console's entries for the permission table of package access, which says
// who may use each route. Request metrics are kept per URL pattern, and most patterns cover several
// pages.
func accessRows() []access.Route {
	return slices.Concat(
		access.Row{Needs: access.Public, On: "this peer"}.For("GET /ui/static/{name}"),
		access.Row{Needs: access.Public, On: "the credential itself"}.For(
			"GET /ui/sign-in",
			"POST /ui/sign-in",
			"GET /ui/sign-in/provider",
			"GET /ui/sign-in/return",
		),
		access.Row{Needs: access.Read, On: "the cluster", Shared: true}.For(
			"GET /ui",
			"GET /ui/{rest...}",
		),
		access.Row{Needs: access.Read, On: "content"}.For("GET /ui/pins/{cid}/download"),
		access.Row{Needs: access.Pin, On: "pins", Does: access.QueriesNetwork, Shared: true}.For(
			"POST /ui/retry",
			"POST /ui/pins",
			"POST /ui/pins/{rest...}",
		),
		access.Row{Needs: access.Add, On: "content", Shared: true}.For("POST /ui/add"),
		access.Row{Needs: access.Add | access.Pin, On: "files", Shared: true, Audited: true,
			Frequent: true}.For("POST /ui/files/{rest...}"),
		access.Row{Needs: access.Add | access.Pin, On: "pins", Shared: true}.For(
			"POST /ui/pins/{cid}/mend",
			"POST /ui/pins/{cid}/replace",
		),
		access.Row{Needs: access.Add | access.Pin, On: "pins", Shared: true, Audited: true}.For(
			"POST /ui/pins/{cid}/name",
		),
		access.Row{Needs: access.Add | access.Pin, On: "names", Shared: true, Audited: true}.For(
			"POST /ui/names",
			"POST /ui/names/{rest...}",
			"POST /ui/publish",
		),
		access.Row{Needs: access.Read, On: "one's own buckets"}.For(
			"GET /ui/buckets",
			"GET /ui/buckets/{bucket}",
			"GET /ui/buckets/{bucket}/object",
			"GET /ui/buckets/{bucket}/upload",
			"GET /ui/add",
			"GET /ui/upload",
		),
		access.Row{Needs: access.Add | access.Pin, On: "one's own buckets", Audited: true}.For(
			"POST /ui/buckets",
			"POST /ui/buckets/{rest...}",
		),
		// The handler of this route restricts tenants to their own buckets.
		access.Row{Needs: access.Add | access.Pin, On: "one's own buckets, names and pins",
			Audited: true}.For("POST /ui/upload"),
		access.Row{Needs: access.Admin, On: "the cluster"}.For(
			"GET /ui/admin",
			"GET /ui/admin/{rest...}",
		),
		access.Row{Needs: access.Admin, On: "the cluster", Audited: true}.For(
			"POST /ui/admin/{rest...}",
		),
		access.Row{Needs: access.Read, On: "the credential itself", Audited: true}.For(
			"GET /ui/account",
			"POST /ui/account",
			"POST /ui/account/sign-out",
		),
	)
}
