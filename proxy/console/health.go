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

// health shows the connections between the peers, and their metrics in the last hour.
func (c *Console) health(w http.ResponseWriter, r *http.Request) error {
	links, err := c.o.Links.Ask(r.Context())
	if err != nil {
		return err
	}
	hours, err := c.o.Hours.Ask(r.Context())
	if err != nil {
		return err
	}
	past := newHour(hours)
	return c.show(w, r, http.StatusOK, "health", "Health", healthData{newGraph(links), past.Figures,
		strings.Join(past.Absent, ", ")})
}

// hour returns the values of the charts as JSON, for the script of the page.
func (c *Console) hour(w http.ResponseWriter, r *http.Request) error {
	hours, err := c.o.Hours.Ask(r.Context())
	if err != nil {
		return err
	}
	answer, err := json.Marshal(newHour(hours))
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("Vary", "Accept-Encoding")
	if acceptsGzip(r) {
		if answer, err = zip(gzip.NewWriter(nil), answer); err != nil {
			return err
		}
		w.Header().Set("Content-Encoding", "gzip")
	}
	_, _ = w.Write(answer) // fails only if the browser has disconnected
	return nil
}
