package console

import (
	"net/http"
	"net/url"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// announcementsData is the input of the template that shows whether a pin can be found in the
// public IPFS network.
type announcementsData struct {
	CID       string
	Announced []string
	Check     *api.Check
}

// announcementsPage shows the announcements of a pin to the public IPFS network. With ?check, it
// also tests whether an outside node can find the pin.
func announcementsPage(c *call) error {
	d := announcementsData{CID: c.r.PathValue("cid")}
	var all []api.Announcement
	err := c.callAPI(http.MethodGet, "/pins/"+url.PathEscape(d.CID)+"/announcements", nil, &all)
	if err == nil && c.r.URL.Query().Has("check") {
		err = c.callAPI(http.MethodGet, "/check?name="+url.QueryEscape(d.CID), nil, &d.Check)
	}
	if err != nil {
		return err
	}
	d.Announced = human.Announcements(all, time.Now())
	return c.show("found", "In the public IPFS network", d)
}
