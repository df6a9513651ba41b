package pinlist

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/human"
)

// These error messages continue a sentence that begins with the refused text.
var (
	errNoTime    = errors.New("is not a time such as 2030-12-31 or 2030-12-31T23:00:00Z")
	errDateOrder = errors.New("may begin with the day or the month; write it like 2030-12-31")
	errShortYear = errors.New("needs a year with four digits; write it like 2030-12-31")
	errDayNumber = errors.New("may be a spreadsheet's count of days; format the cell as a date " +
		"like 2030-12-31")
)

var (
	// localDate matches three numbers, the first separator, and an optional time of day.
	localDate = regexp.MustCompile(`^(\d{1,4})([./-]) ?(\d{1,2})[./-] ?(\d{1,4})\.?(?:,? (.+))?$`)
	dayNumber = regexp.MustCompile(`^\d{5}(?:[.,]\d+)?$`)
)

// timeOf reads a date in lower case, or the seconds or milliseconds since 1970.
func timeOf(text string) (time.Time, error) {
	switch n, _ := strconv.ParseInt(text, 10, 64); { // other texts give a number outside the ranges
	case 1e9 <= n && n < 1e10:
		return time.Unix(n, 0).UTC(), nil
	case 1e12 <= n && n < 1e13:
		return time.UnixMilli(n).UTC(), nil
	case dayNumber.MatchString(text):
		return time.Time{}, errDayNumber
	}
	text, err := inISOOrder(plainSpaces(text))
	if err != nil {
		return time.Time{}, err
	}
	at, err := human.ParseTime(text)
	if err != nil {
		return time.Time{}, errNoTime
	}
	if at.Unix() <= 0 { // IPFS Cluster writes both the year 1 and 1970 for no time
		return time.Time{}, nil
	}
	return at, nil
}

// inISOOrder rewrites the date of a spreadsheet so that it begins with the year. It returns any
// other text unchanged. With dots the day precedes the month; other separators allow both orders.
func inISOOrder(text string) (string, error) {
	m := localDate.FindStringSubmatch(text)
	if m == nil {
		return text, nil
	}
	// The padding makes the numbers comparable as text.
	first, second, last := fmt.Sprintf("%02s", m[1]), fmt.Sprintf("%02s", m[3]),
		fmt.Sprintf("%02s", m[4])
	var date []string
	switch separator := m[2]; {
	case len(first) == 4:
		date = []string{first, second, last}
	case len(last) != 4:
		return "", errShortYear
	case separator == "." || first > "12" || first == second:
		date = []string{last, second, first}
	case second > "12":
		date = []string{last, first, second}
	default:
		return "", errDateOrder
	}
	return strings.Join(date, "-") + " " + in24Hours(m[5]), nil
}

// in24Hours rewrites a time of day with am or pm. It returns any other text unchanged.
func in24Hours(clock string) string {
	for _, form := range []string{"3:04 pm", "3:04:05 pm"} {
		if at, err := time.Parse(form, clock); err == nil {
			return at.Format(time.TimeOnly)
		}
	}
	return clock
}
