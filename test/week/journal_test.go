package week

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// journal records the steps of all workers, so that a failure can show what led to it.
type journal struct {
	began time.Time

	mu     sync.Mutex
	lines  []string
	counts map[string]int
}

func newJournal() *journal { return &journal{began: time.Now(), counts: make(map[string]int)} }

func (j *journal) note(who, text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf("%7.2fs %s: %.600s", time.Since(j.began).Seconds(), who,
		strings.TrimSpace(text)))
}

// count counts an event under the first word of its description.
func (j *journal) count(what string) {
	kind, _, _ := strings.Cut(what, " ")
	j.mu.Lock()
	defer j.mu.Unlock()
	j.counts[kind]++
}

func (j *journal) summary() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(j.counts)) {
		parts = append(parts, fmt.Sprint(kind, " ", j.counts[kind]))
	}
	return strings.Join(parts, ", ")
}

func (j *journal) save(file string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return os.WriteFile(file, []byte(strings.Join(j.lines, "\n")+"\n"), 0o600)
}

// recent returns the latest lines about each resource and CID in a text, about the faults and about
// the collections, in their order.
func (j *journal) recent(about string) string {
	subjects := regexp.MustCompile(`\bbaf[a-z2-7]{50,}|\bw\d+[ab](-[a-z]+\d+)?`)
	wanted := map[string]int{" " + operator + ": ": 8, ": collect ": 3}
	for _, subject := range subjects.FindAllString(about, 6) {
		wanted[subject] = 12
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	var found []string
	for _, line := range slices.Backward(j.lines) {
		show := false
		for subject, left := range wanted {
			if left > 0 && strings.Contains(line, subject) {
				wanted[subject]--
				show = true
			}
		}
		if show {
			found = append(found, line)
		}
	}
	slices.Reverse(found)
	return strings.Join(found, "\n")
}
