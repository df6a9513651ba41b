// This file can be deleted with support for release 0.4.

package holdings

import "strings"

// saysFull reports whether the error text of a member of release 0.4 means that it has no room.
// That release sends no flag for it, and looks for the same two sentences in our errors.
func saysFull(text string) bool {
	return strings.Contains(text, "there is no room for more blocks") ||
		strings.Contains(text, "no space left on device")
}
