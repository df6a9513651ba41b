package content

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/underlay/underlay/gateway/hot"
)

// maxRanges is the maximum number of ranges in a request.
const maxRanges = 64

// byteRange is a satisfiable range of a file.
type byteRange struct{ first, length int64 }

// contentRange returns the Content-Range header of the part.
func (r byteRange) contentRange(size int64) string {
	text := strconv.AppendInt(append(make([]byte, 0, 72), "bytes "...), r.first, 10)
	text = strconv.AppendInt(append(text, '-'), r.first+r.length-1, 10)
	return string(strconv.AppendInt(append(text, '/'), size, 10))
}

// ranges returns the requested parts of a file, or false if the whole file is to be sent.
func (cr *contentRequest) ranges(a *hot.Response) ([]byteRange, bool) {
	requested := cr.r.Header["Range"]
	if requested == nil || cr.r.Method != http.MethodGet {
		return nil, false
	}
	if version := cr.r.Header.Get("If-Range"); version != "" && version != a.Header.Get("Etag") {
		if at, err := http.ParseTime(version); err != nil || !at.Equal(cr.modTime(a.Header)) {
			return nil, false
		}
	}
	return parseRanges(requested[0], a.Size)
}

// parseRanges returns a header's satisfiable ranges for a file of this size. ok is false if the
// header is invalid, has too many ranges, or asks for more bytes than the whole file.
func parseRanges(header string, size int64) (parts []byteRange, ok bool) {
	unit, list, _ := strings.Cut(header, "=")
	if !strings.EqualFold(unit, "bytes") || size == 0 || strings.Count(list, ",") >= maxRanges {
		return nil, false
	}
	left := size
	for element := range strings.SplitSeq(list, ",") {
		element = strings.TrimSpace(element)
		if element == "" {
			continue
		}
		from, to, isRange := strings.Cut(element, "-")
		first, hasFirst := parseDigits(from)
		last, hasLast := parseDigits(to)
		switch {
		case from == "" && hasLast: // the last bytes
			first, last = max(size-last, 0), size
		case hasFirst && isRange && to == "":
			last = size
		case !hasFirst || !hasLast || last < first:
			return nil, false
		}
		ok = true
		if first < size {
			parts = append(parts, byteRange{first, min(last, size-1) - first + 1})
			left -= parts[len(parts)-1].length
			if left < 0 {
				return nil, false
			}
		}
	}
	return parts, ok
}

// parseDigits parses digits only. A number too large for an int64 becomes the largest one.
func parseDigits(text string) (int64, bool) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 63)
	return int64(n), err == nil || errors.Is(err, strconv.ErrRange)
}
