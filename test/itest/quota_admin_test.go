package itest

import (
	"fmt"
	"testing"
	"time"
)

// Content that an administrator puts into an account counts toward its quota, through any peer.
func TestQuotaAfterChangesByAnAdministrator(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "cluster: {replication_min: 1, replication_max: 1}\n")
	const size = 1000
	content := func(text string) []byte { return fmt.Appendf(nil, "%*s", size, text) }
	account := func(t *testing.T, name, quota string) *Peer {
		var made struct{ Token string }
		c.Peers[0].postFor(t, "/access/tokens",
			fmt.Sprintf(`{"name": %q, "scopes": ["add", "pin"]%s}`, name, quota), &made)
		return c.Peers[0].As(made.Token)
	}
	const limited = `, "max_bytes": 100000`

	t.Run("hand-over through peers that lack the content", func(t *testing.T) {
		receiver := account(t, "receiver", limited)
		for i, through := range c.Peers { // two of them are not the holder
			giver := fmt.Sprint("giver", i)
			account(t, giver, "").mustAdd(t, content(giver), "cid-version=1")
			through.postFor(t, "/access/accounts/"+giver+"/give", `{"to": "receiver"}`, new(any))
		}
		receiver.expectUsage(t, usage{Pins: 3, Bytes: 3 * size})
	})

	t.Run("replaced pinning request", func(t *testing.T) {
		owner := account(t, "owner", limited)
		old, err := owner.RequestPin(c.Peers[0].mustPut(t, content("old")), "request")
		if err != nil {
			t.Fatal(err)
		}
		next := c.Peers[0].mustPut(t, append(content("new"), content("and more")...))
		c.Peers[0].postFor(t, c.Peers[0].PSA+"/pins/"+old.RequestID+"?all-owners=true",
			`{"cid": "`+next+`"}`, new(any))
		Eventually(t, time.Minute, func() error {
			got, err := owner.used()
			if want := (usage{Pins: 1, Bytes: 2 * size}); err == nil && got != want {
				return fmt.Errorf("the usage is %+v, want %+v", got, want)
			}
			return err
		})
	})
}
