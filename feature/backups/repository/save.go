package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync/atomic"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/feature/moves/folder"
)

// rounds bounds the states that one backup takes. Clients may remove content between the state and
// the copy. The next round then has a state without it, and little left to copy.
const rounds = 3

// attempts bounds the fresh starts of one backup, after a rotation or in a full destination.
const attempts = 3

// ErrNowhere reports a block that all members lack.
var ErrNowhere = errors.New("no member has the block")

// Backup describes a new snapshot.
type Backup struct {
	Cluster string // see Snapshot
	// Continues may refuse the destination's snapshots, before anything is written.
	Continues func(all []Snapshot) error
	// Capture calls f once, with the cluster at one moment.
	Capture func(ctx context.Context, f func(Moment) error) error
	// Block returns a block of the cluster. After any error other than ErrNowhere itself, the block
	// counts as unavailable and not as lost. It is called concurrently.
	Block func(ctx context.Context, c cid.Cid) ([]byte, error)
	// Announce is Work.Confirm for the last write, which makes a snapshot with this rank visible.
	Announce func(ctx context.Context, rank string) error
	// Purge gives up all packs with unused blocks, as if a bucket had just become private.
	Purge bool
	Keep  Retention // for a destination that is full
	Rate  uint64    // bytes a second; 0: no limit
}

// Moment is the cluster at one moment.
type Moment struct {
	State func(io.Writer) error
	// Roots calls f for each root, or with the reason why one is unknown.
	Roots     func(f func(Root, error) error) error
	Concealed Concealed
}

// saving is a running Save.
type saving struct {
	*Vault
	Backup
	work *counted
	pace pace

	// These describe the destination at the start of an attempt.
	earlier      []Snapshot
	previous     Snapshot // the latest of them
	previousUsed usage    // nil if that is unknown

	rewrite map[packID]bool // packs whose blocks are written again
	purging map[packID]bool // those of them that a purge gives up
	last    string          // the greatest name of a pack, or rank of a snapshot
}

// counted is work that remembers its written bytes.
type counted struct {
	Work
	written atomic.Uint64
}

// Moved implements Work.
func (c *counted) Moved(read, written int) {
	c.written.Add(uint64(written))
	c.Work.Moved(read, written)
}

// draft is a snapshot whose blocks are in the destination.
type draft struct {
	Summary
	state, roots *Part
	concealed    Concealed
	after        string  // packs with greater names are from after the changes in concealed
	unknown      []error // why roots are not in the list
	unsure       bool    // see copier
	purged       bool
	used         usage
}

// reset empties a draft, and removes its files.
func (d *draft) reset() {
	d.state.Close()
	d.roots.Close()
	*d = draft{}
}

// Save makes a snapshot, and returns it with its verdict. It writes only the blocks that the
// destination lacks, so it also resumes an interrupted backup. Content that it cannot read is
// reported, and the rest is saved.
func (v *Vault) Save(ctx context.Context, b Backup, w Work) (Snapshot, error) {
	s := &saving{Vault: v, Backup: b, work: &counted{Work: w}, pace: newPace(b.Rate)}
	d := new(draft)
	defer d.reset()
	for attempt := 1; ; attempt++ {
		made, err := s.attempt(ctx, d)
		switch {
		case err == nil:
			return made, nil
		case attempt == attempts:
		case errors.Is(err, errRotated):
			continue
		case errors.Is(err, folder.ErrFull):
			freed, failure := s.makeRoom(ctx, d)
			if freed && failure == nil {
				continue
			}
			err = errors.Join(err, failure)
		}
		return Snapshot{}, err
	}
}

func (s *saving) attempt(ctx context.Context, d *draft) (Snapshot, error) {
	d.reset()
	if err := s.begin(ctx); err != nil {
		return Snapshot{}, err
	}
	for round := 1; round == 1 || d.Lacking > 0 && round <= rounds; round++ {
		concealed, after := d.concealed, d.after
		d.reset()
		if err := s.prepare(ctx, d); err != nil {
			return Snapshot{}, err
		}
		if round > 1 && concealed.covers(d.concealed) {
			d.after = after
		}
	}
	if err := s.purge(ctx, d); err != nil {
		return Snapshot{}, err
	}
	return s.publish(ctx, d)
}

// begin reads the destination.
func (s *saving) begin(ctx context.Context) (err error) {
	s.work.Step("reading the lists")
	if s.earlier, err = s.Snapshots(ctx); err != nil {
		return err
	}
	if err := s.Continues(s.earlier); err != nil {
		return err
	}
	if err := s.sync(ctx, nil); err != nil {
		return err
	}
	s.previous, s.previousUsed = Snapshot{}, nil
	if len(s.earlier) > 0 {
		s.previous = s.earlier[len(s.earlier)-1]
	}
	if len(s.previous.Parts) > 0 && !s.previous.Suspect() {
		s.previousUsed, _ = s.usageOf(ctx, s.previous) // without it some packs only stay longer
	}
	s.rewrite, s.purging = s.catalog.harmedPacks(), nil
	maps.Copy(s.rewrite, s.catalog.sparsePacks(s.previous, s.previousUsed))
	s.last = s.previous.Rank()
	for _, p := range s.catalog.packs {
		s.last = max(s.last, p.name)
	}
	return nil
}

// makeRoom prunes a full destination. It leaves the packs with which the draft would resume.
func (s *saving) makeRoom(ctx context.Context, d *draft) (freed bool, err error) {
	if err := s.sync(ctx, nil); err != nil { // the catalog has packs whose upload has failed
		return false, err
	}
	if err := s.confirm(ctx, d); err != nil {
		return false, err
	}
	maps.DeleteFunc(d.used, func(name string, bytes int64) bool {
		return s.catalog.packs[idOf(name)].isSparse(bytes)
	})
	pruned, err := s.prune(ctx, s.Keep, d.used, false, s.work)
	return pruned.Packs+pruned.Snapshots > 0, err
}

// prepare takes the state, and copies its blocks.
func (s *saving) prepare(ctx context.Context, d *draft) error {
	s.work.Step("saving the state")
	d.Taken, d.SecretMark, d.after = s.o.Now().UTC(), s.o.Secrets.Mark(), s.last
	if err := s.Capture(ctx, func(m Moment) error { return s.capture(m, d) }); err != nil {
		return fmt.Errorf("save the state: %w", err)
	}
	return s.copyAndConfirm(ctx, d)
}

func (s *saving) copyAndConfirm(ctx context.Context, d *draft) (err error) {
	s.work.Step("copying content")
	if d.unsure, err = s.copyBlocks(ctx, d.roots); err != nil {
		return err
	}
	if err := s.catalog.settle(); err != nil {
		return err
	}
	s.work.Step("confirming the content")
	return s.confirm(ctx, d)
}

// confirm finds the packs that a draft needs, and counts the roots that lack blocks.
func (s *saving) confirm(ctx context.Context, d *draft) error {
	d.Lacking, d.Bytes = 0, 0
	walk := s.catalog.newSurvey()
	err := d.roots.eachRoot(func(r Root) error {
		causes, err := walk.causes(ctx, r)
		if len(causes) > 0 {
			d.Lacking++
		}
		return err
	})
	d.used = make(usage, len(walk.used))
	for id, bytes := range walk.used {
		p := s.catalog.packs[id]
		d.used[p.name] = bytes
		d.Bytes += uint64(p.written)
	}
	d.Complete = len(d.unknown) == 0 // as far as the roots go; Judged has the rest
	return err
}

func (s *saving) capture(m Moment, d *draft) (err error) {
	d.concealed = m.Concealed
	if d.state, err = s.compress(m.State); err != nil {
		return err
	}
	d.roots, err = s.compress(func(w io.Writer) error {
		var record []byte
		return m.Roots(func(r Root, unknown error) error {
			if unknown != nil {
				d.unknown = append(d.unknown, unknown)
				return nil
			}
			d.Roots++
			record = appendRoot(record[:0], r)
			_, err := w.Write(record)
			return err
		})
	})
	return err
}

// reportLacking names the content that a draft lacks.
func (s *saving) reportLacking(ctx context.Context, d *draft) error {
	for _, err := range d.unknown {
		s.work.Report(Problem{Reason: err.Error()})
	}
	if d.Lacking == 0 {
		return nil
	}
	reason := "no member has all of its blocks"
	if d.unsure {
		reason = "some of its blocks are missing, and not all members have answered"
	}
	walk := s.catalog.newSurvey()
	return d.roots.eachRoot(func(r Root) error {
		causes, err := walk.causes(ctx, r)
		if len(causes) > 0 {
			s.work.Report(Problem{Cid: r.Cid.String(), Name: r.Name, Reason: reason})
		}
		return err
	})
}
