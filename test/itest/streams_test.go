package itest

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"time"
)

// streamEnd is the longest time from the end of a credential to the end of its streams.
const streamEnd = 10 * time.Second

// openStream opens an endless stream with a token, and returns the error with which it ends.
func (p *Peer) openStream(t *testing.T, url, token string) <-chan error {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("%s of %s: status %d, want 200", url, p.Name, resp.StatusCode)
	}
	ended := make(chan error, 1)
	go func() {
		defer resp.Body.Close()
		_, err := io.Copy(io.Discard, resp.Body)
		ended <- err
	}()
	return ended
}

// Endless streams end on all peers after their credential is revoked or has expired. They end with
// an error, so that they do not look complete.
func testStreamsEndWithTheirCredential(t *testing.T, c *Cluster) {
	id, token, err := c.Peers[0].MakeToken("revoked", `"admin"`)
	if err != nil {
		t.Fatal(err)
	}
	lasting := mustToken(t, c.Peers[0], `"read"`)
	const shortLife = 10 * time.Second
	_, short := c.Peers[0].makeLimited(t, `"expire_in": "`+shortLife.String()+`"`)
	revoked, expired := make(map[string]<-chan error), make(map[string]<-chan error)
	for _, p := range c.Peers {
		expired["events of "+p.Name] = p.openStream(t, p.REST+"/events", short)
		revoked["events of "+p.Name] = p.openStream(t, p.REST+"/events", token)
		revoked["events at the API of "+p.Name] = p.openStream(t, p.API+"/events", token)
	}
	unaffected := c.Peers[1].openStream(t, c.Peers[1].API+"/events", lasting)
	expectEnd := func(why string, streams map[string]<-chan error, limit time.Duration) {
		over := time.After(limit)
		for name, ended := range streams {
			select {
			case err := <-ended:
				if err == nil || errors.Is(err, io.EOF) {
					t.Errorf("credential %s: the %s end without an error: %v", why, name, err)
				}
			case <-over:
				t.Fatalf("credential %s: the %s have not ended within %s", why, name, limit)
			}
		}
	}
	c.must(c.Peers[0].Do(http.MethodDelete, "/access/tokens/"+id))
	expectEnd("revoked", revoked, streamEnd)
	expectEnd("expired", expired, shortLife+streamEnd)
	select {
	case err := <-unaffected:
		t.Errorf("the stream of another credential has ended: %v", err)
	default:
	}
}
