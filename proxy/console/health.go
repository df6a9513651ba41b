package console

import (
	"compress/gzip"
	"encoding/json"
	"net/http"
	"strings"
)

// healthData is the input of the template for the health page.
type healthData struct {
	Graph   graphData
	Figures []figure
	Absent  string // names of the peers that do not answer
}

// healthPage shows the connections between the peers, and their metrics in the last hour.
func healthPage(c *call) error {
	links, err := c.o.Links(c.ctx)
	if err != nil {
		return err
	}
	hours, err := c.o.Hours(c.ctx)
	if err != nil {
		return err
	}
	past := newHour(hours)
	return c.show("health", "Health",
		healthData{newGraph(links), past.Figures, strings.Join(past.Absent, ", ")})
}

// hourJSON returns the values of the charts, for the script of the page.
func hourJSON(c *call) error {
	hours, err := c.o.Hours(c.ctx)
	if err != nil {
		return err
	}
	body, err := json.Marshal(newHour(hours))
	if err != nil {
		return err
	}
	if c.useGzip() {
		body = zip(gzip.NewWriter(nil), body)
	}
	return c.send(http.StatusOK, "application/json", "no-store", body)
}
