package website

import (
	"slices"
	"strings"
)

// IsHidden reports whether publishing leaves out a path such as .git/config or .env. The path is
// relative to the website's root, with slashes. The folder .well-known is published.
func IsHidden(path string) bool {
	return slices.ContainsFunc(strings.Split(path, "/"), func(part string) bool {
		return strings.HasPrefix(part, ".") && part != ".well-known"
	})
}
