package policy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/weburl"
)

// firstRetry is the pause after a first failure. Each further failure doubles the pause, up to the
// interval.
const firstRetry = 10 * time.Second

// subscription is a list that is fetched from a URL. One goroutine refreshes it.
type subscription struct {
	url      weburl.URL
	file     savedCopy
	interval time.Duration
	limit    int64 // in bytes
	client   *http.Client
	log      *slog.Logger

	list     atomic.Pointer[list] // nil: never fetched
	known    validators           // version of list
	failures int                  // failed fetches in a row
}

func newSubscription(url weburl.URL, o Options) *subscription {
	return &subscription{url: url, file: copyOf(o.CopyDir, string(url)), interval: o.Interval,
		limit: maxListBytes, client: o.Client, log: o.Logger.With("url", url)}
}

// validatorsFile returns the path of the copy's validators.
func (s *subscription) validatorsFile() string { return string(s.file) + ".json" }

// load reads the copy of the list. The next fetch repairs a broken copy.
func (s *subscription) load() {
	l, _, err := readFile(s.url.String(), string(s.file))
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err != nil {
		s.log.Error("the copy of a denylist cannot be read; it will be fetched again", "error", err)
		return
	}
	s.list.Store(l)
	raw, err := os.ReadFile(s.validatorsFile())
	if err == nil {
		err = json.Unmarshal(raw, &s.known)
	}
	if err != nil {
		s.known = validators{}
		s.log.Debug("the version of a denylist's copy is unknown", "error", err)
	}
	logList(s.log, s.url.String(), l)
}

// refresh fetches the list if it has changed, and returns the pause until the next call.
func (s *subscription) refresh(ctx context.Context) (changed bool, next time.Duration) {
	changed, err := s.fetch(ctx)
	if err == nil {
		s.failures = 0
		return changed, s.interval
	}
	next = syncs.Backoff(firstRetry, s.interval, s.failures)
	s.failures++
	loops.Of(ctx).Fail(err)
	if ctx.Err() == nil {
		s.log.Error("could not fetch a denylist; the previous version stays in force",
			"error", err, "rules", cmp.Or(s.list.Load(), &list{}).size, "next attempt in", next)
	}
	return false, next
}

func (s *subscription) fetch(ctx context.Context) (changed bool, err error) {
	data, now, err := fetch(ctx, s.client, string(s.url), s.known, s.limit)
	if err != nil {
		return false, fmt.Errorf("fetch denylist: %w", weburl.RedactError(err))
	}
	if data == nil {
		return false, nil
	}
	l, err := readList(s.url.String(), data)
	if err != nil {
		return false, err
	}
	s.list.Store(l)
	s.known = now
	logList(s.log, s.url.String(), l)
	if err := s.save(data); err != nil {
		s.log.Error("the denylist is in force, but will be lost at a restart", "error", err)
	}
	return true, nil
}

// save stores the list, and then its validators. Losing those only causes one extra fetch.
func (s *subscription) save(data []byte) error {
	if s.file == "" {
		return nil
	}
	if err := os.Remove(s.validatorsFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := s.file.save(data); err != nil {
		return err
	}
	raw, _ := json.Marshal(s.known) // two strings
	return disk.WritePrivate(s.validatorsFile(), raw)
}
