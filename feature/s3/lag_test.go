package s3

import (
	"bytes"
	"context"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// laggingPair is a cluster of a leader, and a member without a vote whose log can be held up.
type laggingPair struct {
	leader, member *server
	log            sync.RWMutex // while it is locked, the member applies no new entry
}

type oneAddress string

func (a oneAddress) Addrs(context.Context) ([]string, error) { return []string{string(a)}, nil }

func startLaggingPair(t *testing.T) *laggingPair {
	p, address, secret := &laggingPair{}, testkit.FreeAddr(t), bytes.Repeat([]byte{7}, 32)
	p.leader = serverOf(t, peertest.Start(t, func(o *peer.Options) {
		o.Listen, o.Secret, o.MaxVoters = address, secret, 1
	}))
	p.member = serverOf(t, peertest.Start(t, func(o *peer.Options) {
		o.Name, o.Discovery, o.Expect, o.Secret, o.MaxVoters = "member", oneAddress(address), 2, secret, 1
		o.Observe.Log = func(float64) {
			p.log.RLock()
			defer p.log.RUnlock()
		}
	}))
	p.leader.addKeys(t)
	return p
}

// lagRace is a change through the leader, and then a request to a member that has not applied it.
type lagRace struct {
	name string
	// before prepares the bucket, which has the object "a". It returns the sender of the request, and
	// may be nil.
	before  func(owner caller) caller
	change  func(owner, sender caller)
	request func(sender caller)
}

// unique is content that differs in each bucket. Writes of the same content would take turns.
const unique = "content of BUCKET"

func bobWithPolicy(owner caller) caller {
	owner.setPolicy(rule("Allow", "*", "PutObject", "/*"), rule("Allow", "*", "DeleteObject", "/*"))
	return owner.as(owner.bob)
}

func withoutObjects(owner caller) caller {
	owner.do("DELETE /a").is(204)
	return owner
}

func dropPolicy(owner, _ caller) { owner.do("DELETE ?policy").is(204) }
func putIsDenied(c caller)       { c.send("PUT /b", unique).denied() }

func racesWithSettings() []lagRace {
	return []lagRace{
		{"policy-dropped", bobWithPolicy, dropPolicy, putIsDenied},
		{"policy-anonymous", func(c caller) caller { return bobWithPolicy(c).anonymous() }, dropPolicy,
			putIsDenied},
		{"policy-delete", bobWithPolicy, dropPolicy, func(c caller) { c.do("DELETE /a").denied() }},
		{"policy-added", func(c caller) caller { return c.as(c.bob) },
			func(owner, _ caller) { bobWithPolicy(owner) }, func(c caller) { c.put("b", unique) }},
		{"private", withoutObjects, func(owner, _ caller) { owner.private() },
			func(c caller) { c.put("b", unique).hidesCid() }},
		{"versioning", nil, func(owner, _ caller) { owner.setVersioning("Enabled").is(200) },
			func(c caller) { c.do("DELETE /a").is(204, "X-Amz-Delete-Marker: true") }},
		{"lock", func(c caller) caller { c.setVersioning("Enabled").is(200); return c },
			func(owner, _ caller) {
				owner.send("PUT ?object-lock",
					element("ObjectLockConfiguration", element("ObjectLockEnabled", "Enabled"))).is(200)
			}, func(c caller) { c.put("b", unique, "X-Amz-Object-Lock-Legal-Hold: ON") }},
		{"removed", withoutObjects, func(owner, _ caller) { owner.do("DELETE").is(204) },
			func(c caller) { c.send("PUT /b", unique).fails(404, "NoSuchBucket") }},
		{"created", func(c caller) caller { c.bucket += "-new"; return c },
			func(owner, _ caller) { owner.withNewBucket("-new") }, func(c caller) { c.put("b", unique) }},
	}
}

func racesWithKeys() []lagRace {
	withOwnKey := func(c caller) caller { return c.withQuota("on-ipfs", `"max_bytes":1000`) }
	changeKey := func(terms string) func(_, _ caller) {
		return func(_, c caller) { c.manage("PUT s3keys/"+c.key.ID, terms).is(200) }
	}
	return []lagRace{
		{"revoked", withOwnKey, func(_, c caller) { c.manage("DELETE s3keys/"+c.key.ID, "").is(204) },
			func(c caller) { c.send("PUT /b", unique).fails(403, "InvalidAccessKeyId") }},
		{"no-delete", withOwnKey, changeKey(`{"no_delete":true}`),
			func(c caller) { c.do("DELETE /b").denied() }},
		{"quota-lowered", withOwnKey, changeKey(`{"max_bytes":2}`),
			func(c caller) { c.send("PUT /b", unique).fails(507, "QuotaExceeded") }},
	}
}

func racesWithObjects() []lagRace {
	const absent, failed = "If-None-Match: *", "PreconditionFailed"
	store := func(key string) func(_, _ caller) {
		return func(_, c caller) { c.put(key, strings.Repeat("x", 600)+unique) }
	}
	remove := func(_, c caller) { withoutObjects(c) }
	deletes := func(key string) func(caller) {
		return func(c caller) {
			c.do("DELETE /" + key).is(204)
			c.do("GET /"+key).fails(404, "NoSuchKey")
		}
	}
	withQuota := func(c caller) caller { return c.withQuota("on-ipfs", `"max_bytes":1000`) }
	large := strings.Repeat("y", 600) + unique
	return []lagRace{
		{"overwrite", nil, store("a"),
			func(c caller) { c.put("a", "last"); c.do("GET /a").shows(200, "last") }},
		{"now-present", nil, store("b"),
			func(c caller) { c.send("PUT /b", unique, absent).fails(412, failed) }},
		{"no-overwrite", func(c caller) caller {
			return c.as(c.newKey(c.t, `{"no_delete":true,"for":"`+c.key.Account+`"}`))
		}, func(owner, _ caller) { owner.put("b", "written first") },
			func(c caller) { c.send("PUT /b", unique).denied() }},
		{"now-absent", nil, remove, func(c caller) { c.put("a", unique, absent) }},
		{"now-other", nil, store("a"),
			func(c caller) { c.send("PUT /a", unique, "If-Match: "+helloTag).fails(412, failed) }},
		{"now-matching", withoutObjects, store("a"), func(c caller) { c.put("a", unique, "If-Match: *") }},
		{"delete-new", nil, store("b"), deletes("b")},
		{"delete-replaced", nil, store("a"), deletes("a")},
		{"delete-other", nil, store("a"),
			func(c caller) { c.do("DELETE /a", "If-Match: "+helloTag).fails(412, failed) }},
		{"copy", nil, store("b"), func(c caller) { c.put("c", "", "X-Amz-Copy-Source: BUCKET/b") }},
		{"read", nil, store("b"), func(c caller) { c.do("HEAD /b").is(200) }},
		{"quota-used", withQuota, store("b"),
			func(c caller) { c.send("PUT /c", large).fails(507, "QuotaExceeded") }},
		{"quota-freed", func(c caller) caller { c = withQuota(c); store("a")(c, c); return c }, remove,
			func(c caller) { c.put("c", large) }},
	}
}

// A request sees every acknowledged change, even through a member that has not applied it.
//
// The test is not parallel, because it counts the waiting requests of the whole process.
func TestRequestsThroughALaggingMember(t *testing.T) {
	p := startLaggingPair(t)
	// The groups take turns, because a change of one kind that waits for the member's lease would
	// cover up for the other kinds.
	for _, group := range [][]lagRace{racesWithObjects(), racesWithSettings(), racesWithKeys()} {
		p.run(t, group)
	}
}

// run makes all changes while the member's log is held up. It lets the log go once each request has
// ended or waits for it.
func (p *laggingPair) run(t *testing.T, races []lagRace) {
	var owners, senders []caller
	for _, race := range races {
		owner := caller{server: p.leader, t: t, key: p.leader.ann}.withNewBucket(race.name)
		owner.put("a", hello)
		sender := owner
		if race.before != nil {
			sender = race.before(owner)
		}
		owners, senders = append(owners, owner), append(senders, sender)
	}
	for _, sender := range senders {
		sender.server = p.member
		sender.do("HEAD") // fills the member's caches
	}
	testkit.Must(t, p.member.peer.Replicated().Lease().Renew(authz.AsOperator(t.Context())))

	var running sync.WaitGroup
	defer running.Wait()
	p.log.Lock()
	defer p.log.Unlock()
	for i, race := range races {
		running.Go(func() { race.change(owners[i], senders[i]) })
	}
	running.Wait()
	var ended atomic.Int64
	for i, race := range races {
		senders[i].server = p.member
		running.Go(func() {
			defer ended.Add(1)
			race.request(senders[i])
		})
	}
	testkit.Eventually(t, 20*time.Second, "each request has ended, or waits for the log",
		func() bool { return int(ended.Load())+waitingRequests() >= len(races) })
}

// waitingRequests counts the S3 requests of this process that wait for an entry of the log.
func waitingRequests() (n int) {
	stacks := make([]byte, 8<<20)
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, ").WaitApplied(") && strings.Contains(stack, "s3.(*Handler).Serve") {
			n++
		}
	}
	return n
}
