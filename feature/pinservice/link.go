package pinservice

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	maxLinkLifetime = 24 * time.Hour
	// maxLinkBytes bounds the plain text of a link, so that its URL stays below 4,000 bytes.
	maxLinkBytes = 2600
	// finishWithin is how long after the expiry of its link an upload may be committed, and a retry
	// gets its result.
	finishWithin = time.Hour
	// keepMarksFor is how long the mark of a spent link outlives the link. It exceeds finishWithin by
	// far more than the clocks of two members differ.
	keepMarksFor = 2 * finishWithin
	// sweepBatch is the number of marks that the leader removes together.
	sweepBatch = 500
	// maxFounderWait and founderPoll are the limit and the step of awaitFounder.
	maxFounderWait, founderPoll = 5 * time.Second, 20 * time.Millisecond

	tokenParameter = "token"
	sealedAs       = "upload link" // the place for which links are sealed
)

var (
	errInvalidLink = refuse(http.StatusForbidden,
		"this link is incomplete, or not from this cluster; ask for a new link")
	errExpiredLink = refuse(http.StatusGone, "this link has expired; ask for a new link")
	errSpentLink   = errors.New("this link was used already")
)

// link is the sealed content of an upload link.
type link struct {
	ID         string            `json:"id"`
	Cluster    string            `json:"cluster"`    // see linkStore.clusterID
	Credential string            `json:"credential"` // see accounts.Guard.Delegate
	Expires    time.Time         `json:"expires"`
	MaxBytes   uint64            `json:"max_bytes"`
	Types      []string          `json:"types,omitempty"`
	Meta       map[string]string `json:"meta,omitempty"`
}

// markID returns the ID of the mark of a spent link. The marks are in the order of their expiry.
func (l link) markID() string { return expiryKey(l.Expires) + "/" + l.ID }

// deadline returns when the uploads and the retries of a link end.
func (l link) deadline() time.Time { return l.Expires.Add(finishWithin) }

func expiryKey(t time.Time) string { return fmt.Sprintf("%016x", t.Unix()) }

// linkStore seals and opens links, and marks the spent ones. It is safe for concurrent use.
type linkStore struct {
	state  *consensus.Consensus
	sealer records.Sealer
	now    func() time.Time // by the clocks of all members
	// clusterID has one random record with the empty ID. Neither it nor the marks are in backups, so
	// a restored copy of the cluster refuses all links, and a restore in place keeps the marks.
	clusterID records.Table[[]byte]
	marks     records.Table[[]byte] // the IDs of the requests, by link.markID
}

func newLinkStore(state *consensus.Consensus, sealer records.Sealer,
	now func() time.Time) *linkStore {
	table := func(prefix string) records.Table[[]byte] {
		return records.Table[[]byte]{State: state, Prefix: space.Upload + prefix, Codec: records.Bytes()}
	}
	return &linkStore{state, sealer, now, table("/cluster"), table("/spent/")}
}

// postLink makes a link for the caller.
func (s *Service) postLink(r *http.Request) (any, error) {
	l, err := readLink(r, s.links.now())
	if err != nil {
		return nil, err
	}
	at, err := url.Parse(s.gateway)
	if err != nil || at.Host == "" {
		return nil, fault.Errorf(http.StatusConflict, "a link needs a gateway, and this peer knows "+
			"none; set gateway.listen or gateway.public_url")
	}
	if net.ParseIP(at.Hostname()).IsUnspecified() {
		at.Host = net.JoinHostPort((&url.URL{Host: r.Host}).Hostname(), at.Port())
	}
	if l.Credential, err = s.accounts.Delegate(r.Context()); err != nil {
		return nil, err
	}
	awaitFounder(r.Context(), s.upgrade)
	token, err := s.links.seal(r.Context(), l)
	if err != nil {
		return nil, err
	}
	address := at.String() + gatewayconf.UploadPath + "?" + tokenParameter + "=" + token
	return api.UploadLink{URL: address, Expires: l.Expires}, nil
}

// awaitFounder waits for the finish of a new cluster's upgrade, because the other peers may be
// ready before the founder has committed it. Until then the upgrade has neither an outdated member
// nor a rollback period. linkStore.seal judges the result.
func awaitFounder(ctx context.Context, upgrade func(context.Context) (api.Upgrade, error)) {
	for end := time.Now().Add(maxFounderWait); time.Now().Before(end); {
		u, err := upgrade(ctx)
		if err != nil || u.Finished || len(u.Waiting) > 0 || !u.RollbackUntil.IsZero() {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(founderPoll):
		}
	}
}

// readLink parses the body of POST /uploads/links. Errors name the field.
func readLink(r *http.Request, now time.Time) (l link, err error) {
	if r.URL.RawQuery != "" {
		return l, badField("query", "%.100q is not applied; the options of a link belong in the body",
			r.URL.RawQuery)
	}
	body := struct {
		Expires  string             `json:"expires"`
		MaxBytes int64              `json:"max_bytes"`
		Types    []string           `json:"types"`
		Meta     map[string]*string `json:"meta"`
	}{Expires: "10m", MaxBytes: 10_000_000}
	if r.ContentLength != 0 {
		err = fault.ReadJSON(r, maxBody, &body)
	}
	if _, wrongType := errors.AsType[*json.UnmarshalTypeError](err); wrongType {
		return l, bodyError(err)
	}
	if err != nil {
		return l, fmt.Errorf("body: %w", err)
	}
	lifetime, err := human.ParseDuration(body.Expires)
	if err != nil || lifetime <= 0 || lifetime > maxLinkLifetime {
		return l, badField("expires", "%q is not a duration of at most 24h, such as 10m", body.Expires)
	}
	if body.MaxBytes <= 0 {
		return l, badField("max_bytes", "must be above zero")
	}
	if err := checkTypes(body.Types); err != nil {
		return l, err
	}
	l = link{ID: rand.Text(), Expires: now.Add(lifetime).UTC(), MaxBytes: uint64(body.MaxBytes),
		Types: body.Types}
	if l.Meta, err = parseBodyMeta(body.Meta); err != nil {
		return l, err
	}
	return l, checkUploadMeta(l.Meta)
}

// seal returns the token of a link. Only the first link of a cluster commits anything.
func (ls *linkStore) seal(ctx context.Context, l link) (string, error) {
	if err := ls.state.Barrier(ctx); err != nil {
		return "", fmt.Errorf("make a link: %w", err)
	}
	if !capability.Finished(ctx, ls.state, capability.Release09) {
		return "", fault.Errorf(http.StatusConflict, "the gateways of the previous release take no "+
			"uploads; run \"underlay upgrade finish\" first")
	}
	var plain []byte
	_, err := ls.state.Transact(ctx, func(ctx context.Context) (ops []pinset.Op, _ error) {
		cluster, err := ls.clusterID.Get(ctx, "")
		if err != nil {
			return nil, err
		}
		if cluster.Revision == 0 {
			cluster.Value = []byte(rand.Text())
			ops = append(ops, ls.clusterID.Set(cluster))
		}
		l.Cluster = string(cluster.Value)
		plain, err = encodeJSON(l)
		if len(plain) > maxLinkBytes {
			return nil, badField("meta", "a link holds about 2 kB of metadata and types; shorten them")
		}
		return ops, err
	}, consensus.CommitOptions{})
	if err != nil {
		return "", err
	}
	return base64.RawURLEncoding.EncodeToString(ls.sealer.Seal(sealedAs, plain)), nil
}

// open returns the link of a token, until its deadline. After it, stale reads see all acknowledged
// changes.
func (ls *linkStore) open(ctx context.Context, token string) (l link, _ error) {
	sealed, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil {
		return l, errInvalidLink
	}
	plain, err := ls.sealer.Open(sealedAs, sealed)
	if err != nil || json.Unmarshal(plain, &l) != nil {
		return l, errInvalidLink
	}
	if !ls.now().Before(l.deadline()) {
		return l, errExpiredLink
	}
	cluster, err := ls.clusterID.Get(ctx, "")
	if err != nil {
		return l, fmt.Errorf("check a link: %w", err)
	}
	if string(cluster.Value) != l.Cluster {
		return l, errInvalidLink
	}
	return l, nil
}

// spend adds the mark of a link to the draft of its upload. It returns errSpentLink if the link has
// a mark.
func (ls *linkStore) spend(d *draft, l link, made request) error {
	mark, err := ls.marks.Get(d.ctx, l.markID())
	switch {
	case err != nil:
		return err
	case mark.Revision != 0:
		return errSpentLink
	case ls.now().After(l.deadline()): // an earlier mark may be gone soon
		return errExpiredLink
	}
	d.ops = append(d.ops, ls.marks.Put(l.markID(), []byte(made.id.String())).IfRevision(0))
	return nil
}

// sweepTask returns the leader task that removes the marks of expired links.
func (ls *linkStore) sweepTask() leadertask.Task {
	return leadertask.Task{Name: "forget expired upload links", Every: time.Minute,
		Spaces: []string{space.Upload}, Do: ls.sweep}
}

// sweep removes the marks that no upload can need. more reports whether other marks are left.
func (ls *linkStore) sweep(ctx context.Context) (more bool, err error) {
	prefix := ls.marks.Prefix
	end := prefix + expiryKey(ls.now().Add(-keepMarksFor))
	for from := prefix; ; {
		due, err := ls.state.ValuesBetween(consensus.WithStale(ctx), from, end, sweepBatch)
		if err != nil {
			return true, err
		}
		if len(due) == 0 {
			later, err := ls.state.ValuesBetween(consensus.WithStale(ctx), end, prefix+"\x7f", 1)
			return len(later) > 0, err
		}
		ops := make([]pinset.Op, len(due))
		for i, mark := range due {
			ops[i] = pinset.DelValueOp(mark.Key).IfRevision(mark.Revision)
		}
		if _, err := ls.state.Commit(ctx, consensus.CommitOptions{}, ops...); err != nil {
			return true, err
		}
		from = due[len(due)-1].Key + "\x00"
	}
}
