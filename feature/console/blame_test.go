package console

import (
	"errors"
	"net/http"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/fault"
)

// An action fails for the operator only if the cluster has failed its command. A command's error
// that the action handles is no failure of the action.
func TestWhoseFaultAFailedCommandIs(t *testing.T) {
	for name, c := range map[string]struct {
		status    int
		reported  error
		forwarded bool
		want      fault.Outcome
	}{
		"kubo's 500":    {status: 500, want: fault.Refused},
		"a quota":       {status: 507, reported: &consensus.QuotaError{}, want: fault.Refused},
		"no leader":     {status: 503, reported: consensus.ErrNoLeader, want: fault.Failed},
		"only a status": {status: 503, want: fault.Failed},
		"forwarded":     {status: 507, forwarded: true, want: fault.Refused},
	} {
		var action fault.Watch
		ctx := action.Attach(t.Context())
		err := commandRunner{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if fault.Report(r.Context(), c.reported); c.forwarded {
				fault.Delegate(r.Context())
			}
			fault.WriteKubo(w, c.status, errors.New(name))
		})}.run(ctx, "files/mkdir", nil, nil)
		if got := fault.Judge(ctx, err).Outcome; got != c.want || fault.Status(err) != c.status {
			t.Errorf("%s: got %s with status %d, want %s", name, got, fault.Status(err), c.want)
		}
		if early, delegated := action.Reported(); early.Err != nil || delegated {
			t.Errorf("%s: the command has decided the outcome of the action", name)
		}
	}
}
