package buckets

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

// Site is the published name that shows a bucket.
type Site struct {
	On      bool   `json:"on,omitempty"`      // the name follows the bucket
	IPNS    string `json:"ipns,omitempty"`    // finds the name even if it was renamed
	Problem string `json:"problem,omitempty"` // why the last change was not published
	Omitted string `json:"omitted,omitempty"` // the key of one of the hidden objects
}

// Website returns the name that the bucket was published under.
func (b *Bucket) Website(ctx context.Context) (api.Name, error) {
	return b.s.o.Sites.Get(b.asOwner(ctx), cmp.Or(b.Site.IPNS, parse.Label(b.Name)))
}

// Publish publishes the bucket as a name of its account. The leader publishes later changes.
func (b *Bucket) Publish(ctx context.Context) error {
	return b.PublishWith(ctx, b.Documents[SiteConfig])
}

// PublishWith is Publish with a new website configuration, which may be empty.
func (b *Bucket) PublishWith(ctx context.Context, config string) error {
	if b.IsPrivate() {
		return ErrNeedsIPFS
	}
	name, err := b.Website(ctx)
	if err != nil && fault.Status(err) == http.StatusNotFound {
		name, err = b.s.o.Sites.Get(b.asOwner(ctx), parse.Label(b.Name))
	}
	if err != nil && fault.Status(err) != http.StatusNotFound {
		return err
	}
	if err := b.checkFree(ctx, name); err != nil {
		return err
	}
	name, err = b.publish(authz.AsSideEffect(ctx), name, errorKeyIn(config))
	if err != nil {
		return err
	}
	authz.Describe(ctx, "publish the bucket %s", b.Name)
	err = b.Change(ctx, func(s *Settings) error {
		s.Site = Site{On: true, IPNS: name.IPNS, Omitted: s.Site.Omitted}
		if config != "" {
			s.Documents[SiteConfig] = config
		}
		return nil
	})
	if errors.Is(err, ErrNeedsIPFS) { // the bucket has become private meanwhile
		b.Site = Site{On: true, IPNS: name.IPNS}
		return errors.Join(err, b.takeDown(ctx))
	}
	if err != nil {
		return err
	}
	// Objects may have changed since the folder was built, so the leader publishes once more.
	if err := records.Commit(ctx, b.s.o.State, b.note(siteNotes)); err != nil {
		return err
	}
	return b.shareOwnCopies(ctx)
}

// checkFree returns an error if the name is already the website of another bucket.
func (b *Bucket) checkFree(ctx context.Context, name api.Name) error {
	all, err := b.s.List(b.asOwner(ctx))
	if err != nil {
		return err
	}
	for _, other := range all {
		if other.ID != b.ID && other.Site.On && other.Site.IPNS == name.IPNS {
			return inUse(name)
		}
	}
	return nil
}

// BucketOfSite returns the bucket whose changes are published under a name, or "".
func (s *Store) BucketOfSite(ctx context.Context, name api.Name) (string, error) {
	// Unreadable buckets are skipped, because they publish nothing.
	all, _, err := s.Readable(authz.AsOperator(ctx))
	for _, b := range all {
		mayPublish := b.Account == "" || b.Account == name.Account ||
			slices.Contains(name.Editors, b.Account)
		if b.Site.On && b.Site.IPNS == name.IPNS && mayPublish {
			return b.Name, nil
		}
	}
	return "", err
}

func inUse(name api.Name) error {
	return fault.Errorf(http.StatusConflict, "the published name %s is in use; take "+
		"that website down, or choose another bucket", name.Label)
}

func (b *Bucket) setSite(ctx context.Context, edit func(*Site)) error {
	return b.Change(ctx, func(s *Settings) error {
		edit(&s.Site)
		return nil
	})
}

// publish builds a folder of the objects that are not hidden, and makes it the current version of
// the given name. It refuses a name that is being served but is not yet the bucket's website,
// unless it already shows that folder, as it may after an interrupted request.
//
// It brings back only a name that was down before the website was turned on.
func (b *Bucket) publish(ctx context.Context, as api.Name, errorKey string) (api.Name, error) {
	d := b.s.builds.take(b.ID)
	release, err := b.s.o.Pins.Stage(ctx, b.update(d, as.Current().Cid, errorKey))
	if err != nil {
		d.discard()
		return api.Name{}, err
	}
	defer release()
	root, omitted := d.root, d.omitted
	b.s.builds.put(b.ID, d)
	foreign := as.IPNS != "" && as.IPNS != b.Site.IPNS && as.Gone == nil
	if foreign && as.Current().Cid != root.String() {
		return api.Name{}, inUse(as)
	}
	// Objects go public one by one, so refusing the rules that arrive later would protect nothing.
	address, change := as.IPNS, api.NameRequest{Cid: root.String(), Force: true}
	if address == "" {
		address, change.Over = parse.Label(b.Name), api.OverNothing
	}
	commit := b.s.o.Sites.Change
	if as.IPNS != "" && (as.Gone == nil || b.Site.On && as.IPNS == b.Site.IPNS) {
		commit = b.s.o.Sites.ChangeIfUp
	}
	name, err := commit(b.asOwner(ctx), address, change)
	if as.IPNS == "" && errors.Is(err, sites.ErrOtherAccount) {
		return name, fault.Errorf(http.StatusConflict, "the name %s belongs to another account; an "+
			"administrator can hand it over with \"underlay names give\"", address)
	}
	if err != nil {
		return name, fmt.Errorf("publish bucket %s: %w", b.Name, err)
	}
	if omitted == b.Site.Omitted {
		return name, nil
	}
	return name, b.setSite(authz.AsSideEffect(ctx), func(s *Site) { s.Omitted = omitted })
}

// Unpublish takes the bucket's website down. The published name keeps its versions.
func (b *Bucket) Unpublish(ctx context.Context) error {
	if err := b.takeDown(ctx); err != nil {
		return err
	}
	authz.Describe(ctx, "stop publishing the bucket %s", b.Name)
	return b.setSite(ctx, func(s *Site) { *s = Site{IPNS: s.IPNS} })
}

func (b *Bucket) takeDown(ctx context.Context) error {
	if !b.Site.On {
		return nil
	}
	b.s.builds.take(b.ID).discard()
	ctx = b.asOwner(authz.AsSideEffect(ctx))
	_, err := b.s.o.Sites.Change(ctx, b.Site.IPNS, api.NameRequest{Gone: new(true)})
	if isNameLost(err) {
		return nil
	}
	return err
}

// isNameLost reports whether err says that a website's name was removed, or handed over to another
// account.
func isNameLost(err error) bool {
	return err != nil && (fault.Status(err) == http.StatusNotFound ||
		fault.Status(err) == http.StatusForbidden)
}

// republish updates the bucket's website to the current objects. If that is refused, it stores the
// reason in Site.Problem for the bucket's owner.
func (b *Bucket) republish(ctx context.Context) error {
	if !b.Site.On {
		return nil
	}
	// The cluster is the actor, because a website version combines the writes of many clients.
	ctx = authz.WithActor(ctx, authz.ByCluster)
	refused, err := b.updateName(ctx)
	if err != nil {
		return err
	}
	if refused.problem != b.Site.Problem {
		if err := b.setSite(ctx, func(s *Site) { s.Problem = refused.problem }); err != nil {
			return err
		}
	}
	return refused.retry
}

// siteRefusal says why a bucket's website could not be updated. The zero value means success.
type siteRefusal struct {
	problem string // the message for the bucket's owner
	// retry says why the update must wait: errRetryLater or errNoSpace. It is nil if waiting does not
	// help.
	retry error
}

// updateName publishes the current objects as a new version of the bucket's website.
func (b *Bucket) updateName(ctx context.Context) (siteRefusal, error) {
	name, err := b.Website(ctx)
	switch {
	case isNameLost(err):
		return siteRefusal{problem: "its name was removed, or handed over to another account; " +
			`"aws s3 website" publishes the bucket again`}, nil
	case err != nil:
		return siteRefusal{}, err
	case name.Gone != nil:
		return siteRefusal{`its name was taken down; "underlay names up" brings it back`,
			errRetryLater}, nil
	}
	return b.addVersion(ctx, name)
}

// addVersion publishes the current objects under a name that was not taken down when the caller
// read it.
func (b *Bucket) addVersion(ctx context.Context, name api.Name) (siteRefusal, error) {
	_, err := b.publish(ctx, name, errorKeyIn(b.Documents[SiteConfig]))
	_, overQuota := errors.AsType[*consensus.QuotaError](err)
	switch {
	case err == nil:
		return siteRefusal{}, nil
	case errors.Is(err, sites.ErrNotUp): // the name is down or removed; the retry finds out which
		return siteRefusal{b.Site.Problem, errRetryLater}, nil
	case overQuota:
		return siteRefusal{fmt.Sprintf("%s; each kept version of the website counts, so run "+
			`"underlay names set --keep=1 %s" or raise the quota`, err, name.Label), errNoSpace}, nil
	case fault.Status(err) == http.StatusInsufficientStorage:
		return siteRefusal{err.Error(), errNoSpace}, nil
	case fault.Status(err) < http.StatusInternalServerError:
		return siteRefusal{problem: err.Error()}, nil
	}
	return siteRefusal{}, err
}
