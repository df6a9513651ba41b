package syncs

import "time"

// Backoff returns the delay before a retry. The delay is least after the first failure, doubles
// with each earlier failure in a row, and is never longer than most. A caller whose delay grows
// fourfold counts each failure twice.
func Backoff(least, most time.Duration, earlierFailures int) time.Duration {
	delay := least
	for range earlierFailures {
		if delay >= most {
			break
		}
		delay *= 2
	}
	return min(delay, most)
}
