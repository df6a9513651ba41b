// Package removal describes sets of pins that were removed together, as shown to users.
package removal

import "time"

// Removal is a set of pins that were removed together. It can be undone.
type Removal struct {
	ID    string    `json:"-"`
	Title string    `json:"title"`
	At    time.Time `json:"at"`
	Pins  int       `json:"pins"`
}
