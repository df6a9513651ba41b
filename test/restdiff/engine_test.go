package restdiff

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"time"

	"github.com/underlay/underlay/test/apidiff"
)

// responseTimeout is the timeout of an action.
const responseTimeout = 60 * time.Second

// play runs the steps of a case against a target. An error means that a step got no response, or
// not the awaited one.
func play(ctx context.Context, t *target, c testCase) ([]apidiff.Response, error) {
	vars := maps.Clone(t.given)
	var answers []apidiff.Response
	for _, s := range c.steps {
		got, err := t.run(ctx, s, vars)
		if err != nil {
			return answers, fmt.Errorf("%s: %w", s.label, err)
		}
		answers = append(answers, t.normalise(s, got, vars))
	}
	return answers, nil
}

// run runs a step, and repeats it until its body matches s.awaited.
func (tg *target) run(ctx context.Context, s step, vars variables) (apidiff.Response, error) {
	awaited := regexp.MustCompile(s.awaited)
	giveUp := time.Now().Add(s.timeout)
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		got, err := tg.once(ctx, s, vars)
		if err != nil || s.awaited == "" || awaited.MatchString(got[apidiff.Body]) {
			return got, err
		}
		if time.Now().After(giveUp) {
			return nil, fmt.Errorf("after %s the answer does not match %s: %v", s.timeout, s.awaited, got)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (tg *target) once(ctx context.Context, s step, vars variables) (apidiff.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	return s.action.do(ctx, tg, vars)
}
