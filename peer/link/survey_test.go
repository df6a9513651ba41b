package link_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/proxytest"
)

type respondent struct {
	proxytest.Member
	survey *link.Survey[string]
	called atomic.Int64
	fails  atomic.Bool
	hangs  atomic.Bool
}

// respondents starts a member for each name; each replies to surveys with its name.
func respondents(t *testing.T, fresh time.Duration, names ...string) (all []*respondent) {
	t.Helper()
	n := proxytest.NewNetwork()
	for _, name := range names {
		r := &respondent{Member: n.Join(t, name)}
		r.survey = link.NewSurvey(r.Member, "/question", fresh,
			func(ctx context.Context) (string, error) {
				r.called.Add(1)
				if r.hangs.Load() {
					<-ctx.Done()
				}
				if r.fails.Load() {
					return "", errors.New("out of order")
				}
				return name, nil
			})
		n.SetAddr(r.Member, proxytest.Serve(t, proxytest.Listen(t), r.Member, time.Second).Addr)
		all = append(all, r)
	}
	return all
}

// A member that does not reply is listed with its error.
func TestSurvey(t *testing.T) {
	all := respondents(t, 0, "c", "a", "b", "d")
	all[2].fails.Store(true)
	all[3].hangs.Store(true)
	all[0].SetAddr(all[1].Member, "")
	begun := time.Now()
	got, err := all[0].survey.Collect(t.Context())
	if err != nil || len(got.All) != 4 || got.At.Before(begun) {
		t.Fatalf("%+v, %v", got, err)
	}
	for i, want := range []struct {
		label string
		fault bool
	}{{"a", true}, {"b", true}, {"c", false}, {"d", true}} {
		a := got.All[i]
		if a.Label() != want.label || (a.Err != nil) != want.fault || a.Err == nil &&
			a.Value != a.Name {
			t.Errorf("answer %d is %+v", i, a)
		}
	}
	if !errors.Is(got.All[0].Err, link.ErrUnreachable) ||
		!errors.Is(got.All[3].Err, context.DeadlineExceeded) {
		t.Errorf("faults: %v, %v", got.All[0].Err, got.All[3].Err)
	}
}

// Cached replies do not depend on the context of the first caller.
func TestSurveyCallsOnce(t *testing.T) {
	all := respondents(t, time.Hour, "a", "b")
	gone, leave := context.WithCancel(t.Context())
	leave()
	for range 10 {
		got, err := all[0].survey.Collect(gone)
		if err != nil || len(got.All) != 2 || got.All[1].Value != "b" {
			t.Fatalf("%+v, %v", got, err)
		}
	}
	if n := all[1].called.Load(); n != 1 {
		t.Errorf("asked %d times", n)
	}
}

func TestSurveyCallsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		called := 0
		alone := proxytest.NewNetwork().Join(t, "alone")
		s := link.NewSurvey(alone, "/question", time.Second,
			func(context.Context) (int, error) { called++; return called, nil })
		for i, pause := range []time.Duration{0, time.Second - 1, 1} {
			<-time.After(pause)
			if got, err := s.Collect(t.Context()); err != nil || got.All[0].Value != []int{1, 1, 2}[i] {
				t.Errorf("answer %d is %+v, %v", i, got, err)
			}
		}
	})
}
