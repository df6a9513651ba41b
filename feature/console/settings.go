package console

import (
	"strings"
)

// Setting is an effective setting of this peer.
type Setting struct {
	Path, Value, Source, Doc string
	Default                  bool
}

// settingsPage shows the settings of this peer, the changed ones first.
func (pg *adminPages) settingsPage(c *call) error {
	all, err := pg.settings()
	if err != nil {
		return err
	}
	var d struct{ Own, Others []Setting }
	for _, s := range all {
		s.Value = strings.TrimSpace(s.Value)
		if s.Default {
			d.Others = append(d.Others, s)
		} else {
			d.Own = append(d.Own, s)
		}
	}
	return c.show("settings", "Settings", d)
}
