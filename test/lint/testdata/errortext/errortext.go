// Package errortext branches on the text of errors in each way that the lint must find.
package errortext

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const noRoute = "not found"

var ErrFull = errors.New("full")

type reply struct{ Error, Message string }

func refused(err error, r reply, pattern *regexp.Regexp) []bool {
	lower := strings.ToLower(err.Error())
	_, _, cut := strings.Cut(err.Error(), ", or ") // found

	switch r.Message { // found
	case "full":
	}
	return []bool{
		cut,
		strings.Contains(err.Error(), "full"), // found
		strings.Contains(r.Error, ErrFull.Error()), // found
		strings.HasPrefix(lower, "full"),           // found
		strings.HasSuffix(fmt.Sprint(err), "full"), // found
		pattern.MatchString(err.Error()),           // found
		r.Message == noRoute,                       // found
		"full" != err.Error(),                      // found
		r.Error == ErrFull.Error(),                 // found
	}
}

func allowed(err, last error, r reply) []bool {
	now, _ := strings.CutSuffix("a result", "s")
	return []bool{r.Error != "", r.Error == now, errors.Is(err, ErrFull), last.Error() == err.Error()}
}

// Foreign text of kubo: the marker covers this function.
func marked(err error) bool { return strings.Contains(err.Error(), "not pinned") }

func partlyMarked(err error) bool {
	// Foreign text of kubo: the marker covers only this statement.
	if strings.Contains(err.Error(), "not pinned") {
		return true
	}
	// Foreign text, without an owner.
	return strings.Contains(err.Error(), "full") // found
}
