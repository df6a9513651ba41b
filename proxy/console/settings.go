package console

import (
	"net/http"
	"strings"
)

// Setting is an effective setting of this peer.
type Setting struct {
	Path, Value, Source, Doc string
	Default                  bool
}

// settingsData is the input of the template for the settings.
type settingsData struct{ Own, Others []Setting }

// settings shows the settings of this peer. Those with a value of their own come first.
func (c *Console) settings(w http.ResponseWriter, r *http.Request) error {
	all, err := c.o.Settings()
	if err != nil {
		return err
	}
	var d settingsData
	for _, s := range all {
		s.Value = strings.TrimSpace(s.Value)
		if s.Default {
			d.Others = append(d.Others, s)
		} else {
			d.Own = append(d.Own, s)
		}
	}
	return c.show(w, r, http.StatusOK, "settings", "Settings", d)
}
