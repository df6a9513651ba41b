package httpserver

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"github.com/underlay/underlay/test/testkit"
)

// The stop begins between a balancer's check and its request.
func TestDrainAcceptsAnAnnouncedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener := testkit.NewPipes()
		s := serve(t, listener, hello(), testTimeout)
		check := listener.Dial()
		_, err := io.WriteString(check, "HEAD /readyz HTTP/1.1\r\nHost: here\r\nConnection: close\r\n"+
			requestFollowsHeader+": true\r\n\r\n")
		testkit.Must(t, err)
		_, err = io.ReadAll(check)
		testkit.Must(t, errors.Join(err, check.Close()))
		s.cancel()
		synctest.Wait()
		if len(s.done) > 0 || s.draining.Load() {
			t.Fatal("the listener has ended before the announced request")
		}
		c := dialPipe(listener)
		_, err = c.request()
		testkit.Must(t, errors.Join(err, c.Close(), s.ended(t)))
	})
}
