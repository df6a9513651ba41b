package restdiff

import "github.com/underlay/underlay/test/apidiff"

// differences lists every difference from the stock cluster with its reason. The first entry that
// matches a difference counts.
func differences() []apidiff.Difference {
	all := []apidiff.Difference{}
	for _, part := range [][]apidiff.Difference{identityDifferences(), stateDifferences(),
		refusalDifferences(), addDifferences(), leakDifferences()} {
		for _, d := range part {
			d.On = []string{"ours"}
			all = append(all, d)
		}
	}
	return all
}

// identityDifferences concern peers, addresses and routes.
func identityDifferences() []apidiff.Difference {
	const (
		protocols = "the peers use different protocols between each other"
		addresses = "a peer lists private addresses too, because members may share a private network"
		allow     = "the answer to a wrong method has the form of all errors, and lists the right methods"
	)
	return []apidiff.Difference{
		{Test: "*", Step: "*", Field: "body*.ipfs_peer_addresses", Ours: "varies", Why: addresses,
			Varies: true},
		{Test: "*", Step: "*", Field: "header X-Underlay-Peer",
			Why: "the header names the peer that answered", Varies: true},
		{Test: "*", Step: "*", Field: "header X-Request-Id",
			Why: "the header has the ID of the request in the logs of all peers", Varies: true},
		{Test: "pin nonsense=1", Step: "*", Field: "header X-Underlay-Warning",
			Why: "the header names an unknown parameter, which both clusters ignore"},
		{Test: "health", Step: "GET /health/bandwidth", Field: "body*", Why: protocols},
		{Test: "*client asks", Step: "BandwidthByProtocol", Field: "body*", Why: protocols},
		{Test: "ctl asks", Step: "health bandwidth*", Field: "body*", Why: protocols},
		{Test: "token", Step: "POST /token", Field: "*",
			Why: "a cluster without credentials has no user for a token, so the answer asks for no login"},
		{Test: "routing", Step: "HEAD", Field: "header *", Why: allow},
		{Test: "routing", Step: "wrong method*", Field: "*", Why: allow},
		{Test: "routing", Step: "OPTIONS", Field: "*", Why: allow},
		{Test: "routing", Step: "root", Field: "*", Why: "the stock API redirects the root to itself"},
		{Test: "removal", Step: "a stopped peer", Field: "*",
			Why: "a stopped peer can become a member; the stock API reports an error"},
	}
}

// stateDifferences concern pins and their status.
func stateDifferences() []apidiff.Difference {
	const (
		kept   = "a pin keeps the peers that its owner requested"
		late   = "followers of the stock cluster apply a pin after it was acknowledged"
		direct = "a pin with mode=direct is direct; the stock cluster makes it recursive"
	)
	return []apidiff.Difference{
		{Test: "*", Step: "*", Field: "body*.user_allocations", Ours: `^\["\$id\d"\]$`, Why: kept,
			Varies: true},
		{Test: "*", Step: "*", Field: "body*.priority_pin", Ours: "^false$",
			Why:    "pins need no priority, because failing pins do not delay new ones",
			Varies: true},
		{Test: "status", Step: "*", Field: "body*.metadata", Ours: "^null$",
			Why: "the stock cluster shows missing metadata as null or as {}", Varies: true},
		{Test: "*", Step: "*", Field: "body*.peer_map.$id*", Ours: `"status":"(?:remote|sharded|pinned)"`,
			Why: late, Varies: true},
		{Test: "*", Step: "*", Field: "body*.mode", Ours: `^"direct"$`, Why: direct, Varies: true},
		{Test: "*", Step: "*", Field: "body*.max_depth", Ours: "^0$", Why: direct, Varies: true},
		{Test: "*", Step: "*", Field: "body*.allocations[*", Ours: `^"\$id\d"$`,
			Why: "the choice of peers for a pin depends on their free space", Varies: true},
		{Test: "pin change", Step: "recursive to direct", Field: "*", Ours: "400|unpin it first",
			Why: "a change that the pinset does not allow is an error of the client"},
	}
}

// refusalDifferences concern invalid requests.
func refusalDifferences() []apidiff.Difference {
	const (
		clients = "an invalid value gets 400 and a missing link 404, and the message names it"
		twice   = "the stock API answers with an error and still pins"
		silent  = "an unknown value is refused; the stock API replaces it with a default"
		detail  = "the message has more details"
		ignored = "a list applies or refuses each filter; the stock API ignores this one"
	)
	return []apidiff.Difference{
		{Test: "members", Step: "*", Field: "body[0].message", Ours: "^\"error decoding ", Why: detail},
		{Test: "allocations", Step: "by name", Field: "*", Why: ignored},
		{Test: "allocations", Step: "another route's filter", Field: "*", Why: ignored},
		{Test: "status", Step: "CIDs with a filter", Field: "*", Why: ignored},
		{Test: "gc", Step: "invalid local", Field: "*", Why: silent},
		{Test: "status", Step: "*invalid local", Field: "*", Why: silent},
		{Test: "status", Step: "*no CID", Field: "body[0].message", Ours: "names no content",
			Why: detail},
		{Test: "status", Step: "an empty CID", Field: "body[0].message", Ours: "names no content",
			Why: detail},
		{Test: "status filter", Step: "filter nonsense,pinned*", Field: "*", Why: silent},
		{Test: "status filter", Step: "filter *", Field: "body[0].message", Ours: "invalid filter value ",
			Why: detail},
		{Test: "allocations", Step: "a partly unknown filter", Field: "*", Why: silent},
		{Test: "allocations", Step: "unknown filter", Field: "body[0].message",
			Ours: "invalid filter value ", Why: detail},
		{Test: "pin refused", Step: "mode=banana", Field: "*", Why: silent},
		{Test: "pin refused", Step: "user-allocations=nonsense", Field: "*", Why: silent},
		{Test: "pin refused", Step: "replication*", Field: "*", Ours: "400|invalid|peers|larger|factors",
			Why: clients},
		{Test: "pin refused", Step: "expire-at=1999*", Field: "*", Ours: "400|in the past", Why: clients},
		{Test: "pin refused", Step: "*", Field: "body", Ours: `^\[\{"code":400,`, Why: twice},
		{Test: "path", Step: "bad option", Field: "body", Ours: `^\[\{"code":400,`, Why: twice},
		{Test: "path", Step: "*", Field: "*", Ours: "404|no link named", Why: clients},
		{Test: "*client pins", Step: "no such path", Field: "error", Ours: "^404: resolve ",
			Why: clients},
		{Test: "ctl pins", Step: "impossible factors", Field: "body", Ours: "400", Why: clients},
	}
}

// addDifferences concern uploads.
func addDifferences() []apidiff.Difference {
	const (
		roots = "all roots of an upload are pinned; the stock API pins only the last one, and refuses " +
			"CAR " +
			"files with several"
		status = "an upload that fails before its first result gets the status of an error; the stock " +
			"API answers 200 with a trailer"
		silent = "an unknown value is refused; the stock API replaces it with a default"
		blame  = "an invalid parameter gets 400 and is named in the message"
		crash  = "the stock API crashes on an upload without files"
	)
	return []apidiff.Difference{
		{Test: "add shards", Step: "*", Field: "*",
			Why: "uploads in shards are refused, because no IPFS client can read them"},
		{Test: "add several roots", Step: "the first", Field: "*", Why: roots},
		{Test: "add CAR", Step: "two roots*", Field: "*", Why: roots},
		{Test: "add CAR", Step: "the second root", Field: "*", Why: roots},
		{Test: "add CAR", Step: "no CAR", Field: "*", Why: crash},
		{Test: "add CAR", Step: "not a CAR", Field: "*", Why: status},
		{Test: "add CAR", Step: "wrapped", Field: "*", Why: status},
		{Test: "add without content", Step: "no part", Field: "*", Why: crash},
		{Test: "add without content", Step: "cut off*", Field: "*", Why: status},
		{Test: "add refused", Step: "mode=banana*", Field: "*", Why: silent},
		{Test: "add refused", Step: "user-allocations=nonsense*", Field: "*", Why: silent},
		{Test: "add refused", Step: "*in a list", Field: "status", Ours: "^400$", Why: blame},
		{Test: "add refused", Step: "*in a list", Field: "body[0].*", Ours: "^400$|parameter|replication",
			Why: blame},
		{Test: "add refused", Step: "*in a list", Field: "header *", Why: blame, Varies: true},
		{Test: "add refused", Step: "*", Field: "*", Ours: "400|parameter|objects|absent|json",
			Why: status},
		{Test: "ctl adds", Step: "add --chunker=nonsense*", Field: "body*", Ours: "400|parameter",
			Why: blame},
		{Test: "*client adds", Step: "unknown chunker", Field: "error", Ours: "^400: parameter chunker",
			Why: blame},
	}
}
