package mirrorscli

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// follow shows the progress of a mirror until its refresh ends.
func follow(ctx context.Context, s *cli.Session, m api.Mirror) error {
	name := m.Name
	poll := func() (done bool, err error) {
		shown := m.MirrorTotals
		m, err = s.API.Mirror(ctx, name)
		if err != nil || m.State != api.MirrorRefreshing {
			return true, err
		}
		arrived := m.Held.Bytes + m.Fetching
		s.Progress.Show(m.State, arrived, min(m.Max, human.MirrorSourceBytes(m)), human.Size(arrived))
		if s.JSON && m.MirrorTotals != shown {
			err = s.PrintJSON(m)
		}
		return false, err
	}
	err := cli.Follow(ctx, cli.FastPoll, poll)
	if errors.Is(err, context.DeadlineExceeded) {
		_, err = poll() // a request with the expired ctx has the usual text and exit code of a timeout
	}
	switch {
	case cli.IsStatus(err, http.StatusNotFound), m.State == api.MirrorRemoving:
		return fmt.Errorf("the mirror %s was removed", name)
	case err != nil:
		s.Note("the mirror continues; \"underlay mirrors rm %s\" removes it", name)
		return err
	}
	err = s.Result(m, "", stateText(m))
	printNotes(s, m)
	if m.State == api.MirrorFull {
		s.Note("this is only a part of the source; \"underlay mirrors set %s --max SIZE\" raises "+
			"the limit", name)
	}
	if m.State == api.MirrorFailing {
		return fmt.Errorf("%s\nThe mirror stays and retries; \"underlay mirrors rm %s\" removes it",
			cli.Printable(m.Problem), name)
	}
	return err
}
