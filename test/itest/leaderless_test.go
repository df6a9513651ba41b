package itest

import (
	"net/http"
	"testing"
	"time"
)

// All peers are killed, and one starts alone. It has no leader, but its gateway knows the last
// change before the crash.
func TestAloneAfterACrash(t *testing.T) {
	t.Parallel()
	c := Start(t)
	alone := c.Peers[0]
	page := c.add(alone, []byte("page"), "")
	for _, step := range []struct {
		what, url, body string
		path            string
		want            int
	}{
		{"a publication", "/names/shop", `{"cid":"` + page + `","file":"page.txt"}`,
			"/ipns/shop", http.StatusOK},
		{"a denial", "/deny", `{"rule":"/ipfs/` + page + `"}`, "/ipfs/" + page, http.StatusGone},
	} {
		c.must(alone.post(step.url, step.body))
		c.KillAll(c.Peers...)
		c.Restart(alone)
		Eventually(t, time.Minute, func() error {
			got, err := alone.Try(http.MethodGet, alone.Gateway+step.path, "")
			if err == nil && got != step.want {
				err = &StatusError{got, "the gateway has forgotten " + step.what}
			}
			return err
		})
		c.RestartReady(c.Peers[1:]...)
		c.AwaitReady(alone)
	}
}
