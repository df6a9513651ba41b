package jobs

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// fakeAttempt is an attempt that reports one problem, and then works for three and a half saves.
type fakeAttempt struct {
	problem                  any
	saveErr, workErr, endErr error

	file    string
	saves   int
	ended   bool
	failure error // that End has got
}

func (a *fakeAttempt) ProblemsFile() string { return a.file }

func (a *fakeAttempt) Run(ctx context.Context, problems *Problems) error {
	problems.Add(a.problem)
	if !syncs.Sleep(ctx, 7*SaveEvery/2) {
		return context.Cause(ctx)
	}
	return a.workErr
}

func (a *fakeAttempt) Save(context.Context) error {
	a.saves++
	return a.saveErr
}

func (a *fakeAttempt) End(_ context.Context, failure error) error {
	a.ended, a.failure = true, failure
	return a.endErr
}

func TestAttempts(t *testing.T) {
	broken := errors.New("broken")
	for name, row := range map[string]struct {
		attempt       fakeAttempt
		life          time.Duration // of the peer
		saves         int
		ended         bool
		failure, want error
	}{
		"done":          {fakeAttempt{}, time.Hour, 3, true, nil, nil},
		"failed":        {fakeAttempt{workErr: broken}, time.Hour, 3, true, broken, nil},
		"failing saves": {fakeAttempt{saveErr: broken}, time.Hour, 3, true, nil, nil},
		"stopped": {fakeAttempt{saveErr: ErrStopped, endErr: ErrStopped}, time.Hour, 1, true,
			ErrStopped, nil},
		"no result":      {fakeAttempt{endErr: broken}, time.Hour, 3, true, nil, broken},
		"the peer stops": {fakeAttempt{}, 3 * SaveEvery / 2, 1, false, nil, context.DeadlineExceeded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, tidied := &row.attempt, false
				a.file, a.problem = filepath.Join(t.TempDir(), "new", "problems"), name
				ctx, cancel := context.WithTimeout(t.Context(), row.life)
				defer cancel()
				err := Runner{Begin: func(context.Context) (Attempt, error) { return a, nil },
					Cleanup: func(context.Context) error { tidied = true; return nil }}.runNext(ctx)
				if !errors.Is(err, row.want) || tidied != (row.want == nil) || a.saves != row.saves ||
					a.ended != row.ended || !errors.Is(a.failure, row.failure) {
					t.Errorf("got %v and %+v; tidied: %t", err, a, tidied)
				}
				if got, err := os.ReadFile(a.file); string(got) != `"`+name+"\"\n" {
					t.Errorf("got the problems %q, %v", got, err)
				}
			})
		})
	}
}

func TestAnUnlistedProblemFailsTheAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &fakeAttempt{file: filepath.Join(t.TempDir(), "problems"), problem: func() {}}
		if err := supervise(t.Context(), a); err != nil || a.failure == nil {
			t.Errorf("got %v, and the result %v", err, a.failure)
		}
	})
}
