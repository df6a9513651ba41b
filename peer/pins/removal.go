package pins

import "time"

// Removal is a set of pins that were removed together. It can be undone.
type Removal struct {
	ID    string    `json:"-"`
	Title string    `json:"title"`
	At    time.Time `json:"at"`
	Pins  int       `json:"pins"`
}
