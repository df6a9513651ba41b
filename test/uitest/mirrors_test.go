package uitest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"time"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// showsMirror follows the card of a partial mirror of a URL to its pieces.
func showsMirror(b *browser.Tab, c *itest.Cluster) {
	p, list := c.Peers[0], "cid,name\n"
	for i := range uint64(4) {
		cid, err := p.Add(testkit.Noise(i, 10_000), "cid-version=1&pin=false")
		testkit.Must(b.T, err)
		list += fmt.Sprintf("%s,sheet %d\n", cid, i)
	}
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, list)
	}))
	defer source.Close()
	out, err := exec.Command(itest.Underlay(b.T), "--api", p.API, "mirror", source.URL,
		"--name=maps", "--max=25kB").CombinedOutput()
	if err != nil {
		b.T.Fatalf("mirror: %v: %s", err, out)
	}
	b.Goto(p.API+"/ui/", wide, "light")
	says(b, time.Minute, "#verdict", "A mirror holds only a part of its source.")
	pageCheck{"mirrors", p.API + "/ui/", source.URL}.check(b)
	b.Click("#mirror-maps .pieces")
	says(b, time.Minute, "#pins", "mirror maps: sheet")
	shootAll(b, "pieces")
	b.Goto(p.API+"/ui/pins?q=maps+sheet", wide, "light")
	says(b, time.Minute, "#live", "No matching content")
	_, err = p.Do(http.MethodDelete, p.API+"/mirrors/maps")
	testkit.Must(b.T, err)
}
