package members

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/peer/link"
)

// An address keeps its other secret while it is silent, until a success or for a limited time.
func TestAnotherSecretIsRemembered(t *testing.T) {
	h := newHost(t)
	for name, row := range map[string]struct {
		results []error
		since   time.Duration
		want    bool
	}{
		"silent":             {[]error{net.ErrClosed}, 0, false},
		"refusing":           {[]error{link.ErrSecretDiffers}, 0, true},
		"between two starts": {[]error{link.ErrSecretDiffers, net.ErrClosed}, time.Minute, true},
		"gone for long":      {[]error{link.ErrSecretDiffers, net.ErrClosed}, refusalMemory, false},
		"mended, then down":  {[]error{link.ErrSecretDiffers, nil, net.ErrClosed}, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			var last handshake
			for _, err := range row.results {
				last = last.next("", err)
			}
			time.Sleep(row.since)
			d := discoverer{o: &Options{Host: h}, contacts: &Contacts{host: h},
				handshakes: map[string]handshake{"a:1": last}}
			all, _ := d.neighbours()
			other, silent := describeOtherSecrets(all), describeSilent(all)
			if (other != "") != row.want || (silent != "") == row.want {
				t.Errorf("%s: got %q and %q, want another secret: %t", name, other, silent, row.want)
			}
		})
	}
}
