package cold

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/syncs"
)

// A copy of a disk has the same store as the original, whose objects it may take for garbage.
// Each running disk therefore replaces its token in every round. One that keeps finding new tokens
// of others deletes nothing. That needs neither conditional writes nor clocks that agree.

// DefaultRound is the time of a round. Only tests choose another.
const DefaultRound = time.Hour

// maxListingLag bounds the pauses for a place whose listings lag behind its writes.
const maxListingLag = 16 * time.Second

// Owner is the content of a store's marker.
type Owner struct {
	Cluster string `json:"cluster"`
	Peer    string `json:"peer"`
}

// Rounds describes the rounds of a store.
type Rounds struct {
	Count uint64
	Quiet uint64 // rounds since the last new token of another disk
	// OtherDisk says that another disk has used the store in the last few rounds.
	OtherDisk bool
}

// Rounds returns the state after the last call of Renew.
func (s *Store) Rounds() Rounds {
	st := s.read()
	const few = 3
	return Rounds{Count: st.Round, Quiet: st.Quiet, OtherDisk: len(st.Foreign) > 0 && st.Quiet < few}
}

// tokens lists the names of all tokens.
func (s *Store) tokens(ctx context.Context) ([]string, error) {
	files, err := s.list(ctx, tokenDir, true)
	var all []string
	for file := range files {
		if !strings.HasSuffix(file, folder.PartialSuffix) {
			all = append(all, path.Base(file))
		}
	}
	slices.Sort(all)
	return all, err
}

// Ping returns nil if the place can be listed.
func (s *Store) Ping(ctx context.Context) error {
	_, err := s.tokens(ctx)
	return err
}

// CheckTokens returns nil if the place is as this disk has left it.
func (s *Store) CheckTokens(ctx context.Context) error {
	found, err := s.tokens(ctx)
	if err != nil {
		return err
	}
	st := s.read()
	if len(st.Own) == 0 || !slices.Contains(found, st.Own[len(st.Own)-1]) ||
		len(without(without(found, st.Own), st.Foreign)) > 0 {
		return fmt.Errorf("%s has changed since this disk last used it", s.place)
	}
	return nil
}

func without(all, some []string) []string {
	listed := func(token string) bool { return slices.Contains(some, token) }
	return slices.DeleteFunc(slices.Clone(all), listed)
}

// Renew replaces the store's token, and looks for those of other disks. counts says that the time
// of a round has passed. Its success shows that the key may write, delete and list. Only one
// goroutine may call it.
func (s *Store) Renew(ctx context.Context, owner Owner, counts bool) error {
	_ = s.Measure(ctx) // so that a new store never promises more; uploads report a failure
	if err := s.mark(ctx, owner); err != nil {
		return err
	}
	if own := s.read().Own; len(own) > 1 { // frequent retries must not heap up tokens
		latest := own[len(own)-1]
		if err := s.removeOwn(ctx, latest); err != nil && time.Since(timeOf(latest)).Abs() < time.Hour {
			return err
		}
	}
	// The disk learns of the token first, or it would be foreign after a crash.
	token := strconv.FormatInt(time.Now().Unix(), 10) + "-" + randomHex(idBytes)
	if err := s.change(func(st *state) { st.Own = append(st.Own, token) }); err != nil {
		return err
	}
	writeErr := s.place.put(ctx, s.path(tokenDir, token), nil)
	if writeErr == nil {
		writeErr = s.removeOwn(ctx, token)
	}
	found, err := s.tokens(ctx)
	for pause := time.Second; err == nil && writeErr == nil && !slices.Contains(found, token); {
		if pause > maxListingLag || !syncs.Sleep(ctx, pause) {
			return fmt.Errorf("%s does not list a file that it has just taken; check the place, and "+
				"any proxy before it", s.place)
		}
		pause *= 4
		found, err = s.tokens(ctx)
	}
	if err != nil {
		return cmp.Or(writeErr, err)
	}
	return errors.Join(writeErr, s.change(func(st *state) {
		foreign := without(found, st.Own)
		if counts && writeErr == nil {
			st.Round++
			st.Quiet++
		}
		if len(without(foreign, st.Foreign)) > 0 {
			st.Quiet, st.Watched = 0, false
		}
		st.Own, st.Foreign = without(st.Own, without(st.Own, found)), foreign
	}))
}

// removeOwn removes the earlier tokens of this disk, as far as the bucket has not locked them.
func (s *Store) removeOwn(ctx context.Context, latest string) error {
	earlier := without(s.read().Own, []string{latest})
	if len(earlier) == 0 {
		earlier = []string{"none"} // to find out whether the key may delete
	}
	removed, err := s.removeTokens(ctx, earlier)
	if len(removed) == 0 {
		return err
	}
	return errors.Join(err, s.change(func(st *state) { st.Own = without(st.Own, removed) }))
}

// removeTokens removes tokens up to the first that is locked, and returns the removed ones.
func (s *Store) removeTokens(ctx context.Context, tokens []string) ([]string, error) {
	for i, token := range tokens {
		if err := s.place.remove(ctx, s.path(tokenDir, token)); errors.Is(err, folder.ErrLocked) {
			return tokens[:i], nil
		} else if err != nil {
			return tokens[:i], err
		}
	}
	return tokens, nil
}

// RemoveForeign removes the tokens of other disks, once these have been quiet for long enough.
func (s *Store) RemoveForeign(ctx context.Context) error {
	_, err := s.removeTokens(ctx, s.read().Foreign)
	return err
}

// mark writes the store's marker, unless it is there and current.
func (s *Store) mark(ctx context.Context, owner Owner) error {
	if err := s.checkMounted(ctx); err != nil {
		return err
	}
	if st := s.read(); st.Place != "" && st.Owner == owner {
		file, err := s.place.stat(ctx, s.path(markerName))
		if err == nil && file.Size > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	raw, err := json.Marshal(owner)
	if err == nil {
		err = s.place.put(ctx, s.path(markerName), raw)
	}
	if errors.Is(err, folder.ErrFull) && s.InUse() {
		return nil // only rounds can free the place, and their empty tokens may still fit
	}
	if err != nil && !errors.Is(err, folder.ErrLocked) {
		return err
	}
	return s.change(func(st *state) {
		st.Watched = st.Watched || st.markIn(s.place) == unmarked // it has no objects yet
		st.becomeMarked(s.place, owner)
	})
}

// timeOf returns when a token was written, by the clock of its disk; zero: unknown.
func timeOf(token string) time.Time {
	digits, _, _ := strings.Cut(token, "-")
	seconds, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(seconds, 0).UTC()
}
