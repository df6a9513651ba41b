package moves

import (
	"fmt"
	"testing"
	"time"
)

func TestPagesWithEqualTimes(t *testing.T) {
	const page = 3
	for name, c := range map[string]struct {
		ages   []int
		unseen int
	}{
		"none":             {},
		"all differ":       {ages: []int{1, 2, 3, 4, 5, 6, 7}},
		"across each edge": {ages: []int{1, 2, 3, 3, 4, 4, 5, 5}},
		"a whole page":     {ages: []int{1, 2, 2, 2, 3}},
		"more than a page": {ages: []int{1, 2, 2, 2, 2, 2, 3}, unseen: 2},
	} {
		for _, tick := range []time.Duration{time.Second, time.Millisecond, time.Nanosecond} {
			got := make(map[string]int)
			unseen, err := eachRequest(func(before time.Time) (p servicePage, _ error) {
				for i, age := range c.ages {
					at := time.Unix(1e9, 0).Add(time.Duration(3-age) * tick)
					if before.IsZero() || at.Before(before.Truncate(tick)) {
						p.Results = append(p.Results, serviceRequest{RequestID: fmt.Sprint(i),
							Created: serviceTime{at}})
					}
				}
				p.Count, p.Results = new(len(p.Results)), p.Results[:min(page, len(p.Results))]
				return p, nil
			}, func(s serviceRequest) error {
				if got[s.RequestID]++; got[s.RequestID] > 1 {
					return fmt.Errorf("got request %s twice", s.RequestID)
				}
				return nil
			})
			if err != nil || unseen != c.unseen || len(got) != len(c.ages)-c.unseen {
				t.Errorf("%s, times in %s: got %v, %d unseen, %v", name, tick, got, unseen, err)
			}
		}
	}
}
