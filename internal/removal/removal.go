// Package removal has the sets of pins that were removed together, as people see them.
package removal

import "time"

// Removal is a set of pins that were removed together. It can be undone.
type Removal struct {
	ID    string    `json:"-"`
	Title string    `json:"title"`
	At    time.Time `json:"at"`
	Pins  int       `json:"pins"`
}
