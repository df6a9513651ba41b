package coding

import (
	"strconv"
	"strings"
)

// Accepted has a client's preferences from Accept-Encoding.
type Accepted struct{ brotli, gzip, identity float64 }

// ParseAccepted reads the lines of Accept-Encoding. Without any, a client accepts no coding.
func ParseAccepted(lines []string) Accepted {
	const unnamed = -1
	a := Accepted{brotli: unnamed, gzip: unnamed}
	others := 0.0
	for _, line := range lines {
		for element := range strings.SplitSeq(line, ",") {
			name, parameter, _ := strings.Cut(element, ";")
			weight := parseWeight(parameter)
			switch strings.ToLower(strings.TrimSpace(name)) {
			case "br":
				a.brotli = weight
			case "gzip", "x-gzip":
				a.gzip = weight
			case "identity":
				a.identity = weight
			case "*":
				others = weight
			}
		}
	}
	if a.brotli == unnamed {
		a.brotli = others
	}
	if a.gzip == unnamed {
		a.gzip = others
	}
	return a
}

// parseWeight returns the weight in a parameter such as q=0.5. An invalid one is 0.
func parseWeight(parameter string) float64 {
	if parameter == "" {
		return 1
	}
	name, value, _ := strings.Cut(parameter, "=")
	weight, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
	if err != nil || !strings.EqualFold(strings.TrimSpace(name), "q") || !(weight > 0) {
		return 0
	}
	return min(weight, 1)
}

// Weight returns how much the client likes a coding, up to 1. It is 0 if the client refuses the
// coding, or prefers uncompressed content.
func (a Accepted) Weight(c Coding) float64 {
	weight := a.brotli
	if c == Gzip {
		weight = a.gzip
	}
	if weight < a.identity {
		return 0
	}
	return weight
}
