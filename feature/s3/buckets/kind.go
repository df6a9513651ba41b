package buckets

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins"
)

// Kind says how a bucket stores objects. A bucket of an earlier release may have the empty Kind,
// which means that nobody has chosen, and acts as OnIPFS.
type Kind string

// The kinds of buckets.
const (
	Private Kind = api.Private
	OnIPFS  Kind = api.OnIPFS
)

// IsPrivate reports whether the bucket encrypts all new objects.
func (s Settings) IsPrivate() bool { return s.Kind == Private }

// wantsPrivate reports whether a version, or the object of an upload, must be encrypted.
func (s Settings) wantsPrivate(o Object) bool { return s.IsPrivate() || o.StaysPrivate }

// needsRewrite reports whether a version is encrypted but should be on IPFS, or the reverse.
func (s Settings) needsRewrite(o Object) bool {
	return o.Exists() && o.IsPrivate() != s.wantsPrivate(o)
}

// needsPrivacy reports whether the bucket's record needs version 2, which release 0.3 refuses.
func (s Settings) needsPrivacy() bool { return s.HadPrivate || s.Documents[AccessBlock] != "" }

// settingsCodec gives version 2 to the record of a bucket with private objects or a public access
// block. Release 0.3 refuses that version, because it would serve ciphertext and store plaintext.
func settingsCodec() records.Codec[Settings] {
	first, second := records.JSON[Settings](1), records.JSON[Settings](2)
	return records.Codec[Settings]{
		Encode: func(s Settings) ([]byte, error) {
			if s.needsPrivacy() {
				return second.Encode(s)
			}
			return first.Encode(s)
		},
		Decode: func(data []byte) (Settings, error) {
			if bytes.HasPrefix(data, []byte(`{"version":2,`)) {
				return second.Decode(data)
			}
			return first.Decode(data)
		},
	}
}

// checkKind returns an error for an unknown kind. An empty one is the default.
func checkKind(kind Kind) error {
	if kind != "" && kind != Private && kind != OnIPFS {
		return fmt.Errorf("%.20q: %w", kind, ErrBadKind)
	}
	return nil
}

// SetKind sets the kind of the bucket. New objects get that kind at once, and the leader rewrites
// the existing ones. Setting the same kind again makes the leader check all versions once more.
// It returns ErrHasObjects instead of making a bucket with objects private.
func (b *Bucket) SetKind(ctx context.Context, kind Kind) error {
	return b.setKind(ctx, kind, false)
}

// Privatize is SetKind(Private), after which the leader collects garbage on all members. It accepts
// a bucket with objects, but only from an administrator, because nobody else may collect.
func (b *Bucket) Privatize(ctx context.Context) error {
	if err := authz.CheckOwner(ctx); err != nil {
		return fmt.Errorf("make the bucket %s private: %w", b.Name, err)
	}
	return b.setKind(ctx, Private, !authz.OwnerOf(ctx).Confined)
}

func (b *Bucket) setKind(ctx context.Context, kind Kind, collects bool) error {
	if kind == "" {
		return ErrBadKind
	}
	authz.Describe(ctx, "make the bucket %s %s", b.Name, kind)
	var repeats bool
	err := b.changeSettings(ctx, collects, func(s *Settings) error {
		repeats, s.Kind = s.Kind == kind, kind
		return nil
	})
	if err != nil || !repeats || !b.HadPrivate {
		return err
	}
	if empty, err := b.isBlank(ctx); empty || err != nil {
		return err
	}
	if err := b.renewKindNote(ctx); err != nil || !collects {
		return err
	}
	return b.s.commitOne(authz.AsSideEffect(ctx), b.note(collectNotes))
}

func (b *Bucket) renewKindNote(ctx context.Context) error {
	return b.s.commitOne(authz.AsSideEffect(ctx), b.note(kindNotes))
}

// RepairOldData implements pins.OldDataRepairer. Before release 0.5, a write that raced with a
// change of its bucket's kind could leave a version of the wrong kind.
func (s *Store) RepairOldData(ctx context.Context) error {
	all, _, err := s.Readable(ctx) // unreadable records must not block an upgrade
	if err != nil {
		return err
	}
	for _, b := range all {
		if b.KindChanged.IsZero() {
			continue
		}
		if _, err := b.checkVersionsUnlessDamaged(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkVersionsUnlessDamaged is checkVersions, but returns an unreadable record's error as damage.
func (b *Bucket) checkVersionsUnlessDamaged(ctx context.Context) (damage, err error) {
	if err = b.checkVersions(ctx); err == nil {
		return nil, nil
	}
	damage = b.roots(ctx, func(pins.Root) error { return nil })
	if damage == nil || ctx.Err() != nil {
		return nil, fmt.Errorf("check the objects of %s: %w", b.Name, err)
	}
	return damage, nil
}

// checkVersions restarts the rewriting if any version has the wrong kind, as it may after a
// restore.
func (b *Bucket) checkVersions(ctx context.Context) error {
	for o, err := range b.matchingVersions(ctx, Query{Versions: true}, "") {
		if err != nil {
			return err
		}
		// A restored bucket may have HadPrivate unset, if its record was saved before its first private
		// object.
		if o.IsPrivate() {
			if err := b.allowPrivate(ctx); err != nil {
				return err
			}
		}
		if b.needsRewrite(o) {
			return b.renewKindNote(ctx)
		}
	}
	return nil
}

// applyKind refuses changed settings that conflict with the bucket's kind, and updates
// Settings.HadPrivate and Settings.KindChanged. If the kind has changed, it returns the operations
// for that, which schedule a rewrite pass.
func (b *Bucket) applyKind(ctx context.Context, before Settings, collects bool) ([]pinset.Op,
	error) {
	switch {
	case b.Restricted && !b.IsPrivate():
		return nil, ErrBlocked
	case b.Site.On && b.IsPrivate() && before.IsPrivate():
		return nil, ErrNeedsIPFS
	case b.Site.On && b.IsPrivate():
		return nil, ErrIsWebsite
	}
	if err := checkKind(b.Kind); err != nil {
		return nil, err
	}
	b.HadPrivate = b.HadPrivate || b.IsPrivate()
	if b.IsPrivate() == before.IsPrivate() {
		return nil, nil
	}
	b.KindChanged = b.s.o.Now().UTC()
	switch {
	case !b.IsPrivate():
		return []pinset.Op{b.note(kindNotes)}, nil
	case collects:
		return []pinset.Op{b.note(kindNotes), b.note(collectNotes)}, nil
	}
	ops, err := b.requireNoContent(ctx)
	return append(ops, b.note(kindNotes)), err
}

// requireNoContent returns ErrHasObjects if the bucket has an object or a part of an upload.
// Otherwise it returns operations that make a commit fail if one is added meanwhile.
func (b *Bucket) requireNoContent(ctx context.Context) ([]pinset.Op, error) {
	ops, err := b.requireNoObject(ctx)
	if err != nil && !errors.Is(err, ErrNotEmpty) {
		return nil, err
	}
	prefix := b.keyPrefix(partRecords)
	parts, partsErr := b.s.o.State.ValuesBetween(consensus.WithStale(ctx), prefix,
		prefix+endOfPrefix, 1)
	if err != nil || len(parts) > 0 {
		return nil, fmt.Errorf("%s: %w", b.Name, ErrHasObjects)
	}
	return append(ops, pinset.RequirePrefixOp(prefix, nil)), partsErr
}

// isBlank reports whether the bucket has no records besides its settings.
func (b *Bucket) isBlank(ctx context.Context) (bool, error) {
	some, err := b.s.o.State.ValuesBetween(consensus.WithStale(ctx), b.keyPrefix(""),
		b.keyPrefix(endOfPrefix), 1)
	return len(some) == 0, err
}

// endIfEmpty deletes the bucket's rewrite note if the bucket has nothing to rewrite. The note must
// still have the given revision. A leftover note would make the change of kind look unfinished once
// objects arrive.
func (b *Bucket) endIfEmpty(ctx context.Context, note uint64) error {
	if empty, err := b.isBlank(ctx); !empty || err != nil {
		return err
	}
	end := pinset.DelValueOp(kindNotes + b.Name).IfRevision(note)
	err := b.s.commitOne(authz.AsSideEffect(ctx), end)
	if errors.Is(err, consensus.ErrConflict) { // a writer has renewed the rewrite note, so it stays
		return nil
	}
	return err
}

// CheckImport refuses a new object that asks to be imported as a CAR file, and would be private.
func (b *Bucket) CheckImport(o Object) error {
	if o.isCAR() && b.wantsPrivate(o) {
		return ErrPrivateCAR
	}
	return nil
}

// keyForNew returns the encryption key for a new object or upload, or the zero key if the content
// will be on IPFS.
func (b *Bucket) keyForNew(ctx context.Context, o Object) (contentKey, error) {
	switch {
	case !b.wantsPrivate(o):
		return contentKey{}, nil
	case b.Site.On:
		return contentKey{}, ErrIsWebsite
	}
	if err := b.allowPrivate(ctx); err != nil {
		return contentKey{}, err
	}
	return b.s.newKey()
}

// allowPrivate sets HadPrivate, which must happen before the bucket stores a private object.
func (b *Bucket) allowPrivate(ctx context.Context) error {
	if b.HadPrivate {
		return nil
	}
	return b.Change(authz.AsSideEffect(ctx), func(s *Settings) error {
		s.HadPrivate = true
		return nil
	})
}

// checkNotExposed refuses content that was stored on IPFS for a bucket that is private by now.
func (c *change) checkNotExposed(content Content) error {
	if c.IsPrivate() && !content.IsPrivate() {
		return ErrWentPrivate
	}
	return nil
}

// scheduleRewrite renews the bucket's rewrite note if this change adds or moves a version that
// needs rewriting. The leader's pass may already be past the version's new record.
func (c *change) scheduleRewrite(o Object) {
	if c.needsRewrite(o) && !c.notesKind {
		c.notesKind = true
		c.add(c.note(kindNotes))
	}
}
