package accounts

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// This file has the sessions of the admin token. Such a session needs no record, so it begins and
// works without a leader, on every peer with the same admin token. Only a sign-out is replicated.

// signOutKeys, followed by a session's ID, is the key of an empty value that records its sign-out.
// These values are outside the credentials' space, because they must not count as credentials.
const signOutKeys = space.Member + "/signed-out/"

func (g *Guard) signOuts() records.Table[[]byte] {
	return records.Table[[]byte]{State: g.registry.values, Prefix: signOutKeys, Codec: records.Bytes()}
}

// adminSession is the ID of a session: its expiry in Unix time, a dash, and a random text. The
// previous release rejects this form, so it accepts no session that has been signed out.
type adminSession string

func newAdminSession(expiry time.Time) adminSession {
	return adminSession(fmt.Sprintf("%d-%s", expiry.Unix(), randomHex(idBytes)))
}

// expired also reports true for a malformed ID.
func (s adminSession) expired(now time.Time) bool {
	at, _, _ := strings.Cut(string(s), "-")
	expiry, err := strconv.ParseInt(at, 10, 64)
	return err != nil || now.Unix() >= expiry
}

// sign returns the value of the session's cookie, given the hash of the admin token.
func (s adminSession) sign(admin []byte) string {
	mac := hmac.New(sha256.New, admin)
	mac.Write([]byte("session until " + s))
	return string(s) + "." + hex.EncodeToString(mac.Sum(nil))
}

// checkAdminSession returns the valid session in a cookie's value, or "". Without a lease it knows
// only the sign-outs that this peer has applied.
func (g *Guard) checkAdminSession(ctx context.Context, value string) (adminSession, error) {
	id, _, _ := strings.Cut(value, ".")
	s, admin := adminSession(id), g.settings.Load().admin
	if admin == nil || s.expired(g.now()) || !hmac.Equal([]byte(value), []byte(s.sign(admin))) {
		return "", nil
	}
	limited, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	g.registry.values.Lease().Await(limited)
	signOut, err := g.signOuts().Get(consensus.WithStale(ctx), id)
	if err != nil || signOut.Revision > 0 {
		return "", err
	}
	return s, nil
}

// endAdminSession records a sign-out, and removes those of long-expired sessions. Like each change
// of the registry, it returns once all peers with a lease have applied it.
func (g *Guard) endAdminSession(ctx context.Context, s adminSession) error {
	return g.registry.change(ctx, func(e *edit) error {
		earlier, err := g.signOuts().All(consensus.WithStale(ctx))
		for _, old := range earlier {
			if len(e.ops) < sweepBatch && adminSession(old.ID).expired(g.now().Add(-expiredRetention)) {
				e.delete(signOutKeys + old.ID)
			}
		}
		e.ops = append(e.ops, g.signOuts().Put(string(s), nil))
		return err
	})
}
