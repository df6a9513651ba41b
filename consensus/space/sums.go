package space

import (
	"encoding/json"
	"strings"
)

// summedParts is the number of parts of a key that name its group.
const summedParts = 3

// Sum counts values that refer to content.
type Sum struct {
	Values     int64 // the number of values with a field "cid"
	Bytes      int64 // the sum of their fields "size"
	Unreadable int64 // the number of values whose JSON cannot be decoded
}

// Plus returns the sum of two sums.
func (s Sum) Plus(o Sum) Sum {
	return Sum{s.Values + o.Values, s.Bytes + o.Bytes, s.Unreadable + o.Unreadable}
}

// Minus returns the difference of two sums.
func (s Sum) Minus(o Sum) Sum {
	return Sum{s.Values - o.Values, s.Bytes - o.Bytes, s.Unreadable - o.Unreadable}
}

// SumOf returns the share of one value in the sum of its group.
func SumOf(data []byte) Sum {
	var content struct {
		Cid  string `json:"cid"`
		Size int64  `json:"size"`
	}
	if err := json.Unmarshal(data, &content); err != nil {
		return Sum{Unreadable: 1}
	}
	if content.Cid == "" {
		return Sum{}
	}
	return Sum{Values: 1, Bytes: content.Size}
}

// GroupOf returns the group of a key in a Summed space: its first three parts, with their
// slashes. Other keys have none.
func GroupOf(key string) (group string, ok bool) {
	parts := strings.SplitN(key, "/", summedParts+1)
	if len(parts) <= summedParts || !Of(key).Summed {
		return "", false
	}
	return strings.TrimSuffix(key, parts[summedParts]), true
}
