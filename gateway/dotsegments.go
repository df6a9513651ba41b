package gateway

import (
	"fmt"
	"net/http"
	"path"
	"strings"
)

// resolveDotSegments removes the empty and dot segments that were percent-encoded, as in
// a%2F..%2Fb, which withCleanPath does not see. It changes only content paths, because other paths
// do not show their root.
func resolveDotSegments(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		resolved, ok := resolveInRoot(r.URL.Path)
		if !ok {
			http.Error(w, fmt.Sprintf("the path %q does not stay below a CID or a name", r.URL.Path),
				http.StatusBadRequest)
			return
		}
		r.URL.Path = resolved
		next.ServeHTTP(w, r)
	})
}

// resolveInRoot returns a content path without empty and dot segments, with its final slash. ok is
// false if those segments leave the root at any point, or stand in its place.
func resolveInRoot(contentPath string) (resolved string, ok bool) {
	withoutSlash, hasSlash := strings.CutSuffix(contentPath, "/")
	if !isContentPath(contentPath) || path.Clean(contentPath) == withoutSlash {
		return contentPath, true // without an allocation
	}
	const rootSegments = 2 // the namespace, and the CID or name
	var kept []string
	for segment := range strings.SplitSeq(contentPath, "/") {
		switch segment {
		case "", ".":
		case "..":
			if len(kept) <= rootSegments {
				return "", false
			}
			kept = kept[:len(kept)-1]
		default:
			kept = append(kept, segment)
		}
	}
	resolved = "/" + strings.Join(kept, "/")
	if hasSlash {
		resolved += "/"
	}
	return resolved, len(kept) >= rootSegments
}
