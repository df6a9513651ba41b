package sites

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/shared/keys"
)

// This file has the rules for the list of a name's versions.

const (
	keepDefault = 10
	maxPreviews = 10
)

// versionAt returns the version for the target of an IPNS record.
func versionAt(to path.Path) keys.SiteVersion {
	var v keys.SiteVersion
	if !to.Mutable() {
		v.Cid = to.Segments()[1]
	}
	if to.String() != v.Target() {
		v.Path = to.String()
	}
	return v
}

// contentOf returns the content that a name pins.
func contentOf(n keys.Site) map[clusterapi.Cid]bool {
	all := make(map[clusterapi.Cid]bool)
	if n.Plain {
		return all
	}
	for _, v := range n.Versions {
		if c, err := clusterapi.DecodeCid(v.Cid); err == nil {
			all[c] = true
		}
	}
	return all
}

// previousVersion returns the version that a rollback makes current.
func previousVersion(n keys.Site) (keys.SiteVersion, bool) {
	current := n.Current()
	for _, v := range n.Versions {
		if !v.Preview && !v.Undone && v != current {
			return v, true
		}
	}
	return keys.SiteVersion{}, false
}

// findVersion returns the latest version with a path or a CID. A CID means a path below it only if
// the CID itself is not a version.
func findVersion(n keys.Site, content string) (keys.SiteVersion, bool) {
	for _, v := range n.Versions {
		if sameCID(content, cmp.Or(v.Path, v.Cid)) {
			return v, true
		}
	}
	for _, v := range n.Versions {
		if sameCID(content, v.Cid) {
			return v, true
		}
	}
	return keys.SiteVersion{}, false
}

func sameCID(a, b string) bool { return contentKey(a) == contentKey(b) }

// contentKey returns the same text for all forms of a CID, and other text unchanged.
func contentKey(text string) string {
	if c, err := cid.Decode(text); err == nil {
		return c.Hash().B58String()
	}
	return text
}

// addVersion puts a version first, and brings the name back. It replaces the kept versions and
// previews with the same content, and keeps the date and the author of the oldest.
func addVersion(n *keys.Site, v keys.SiteVersion) {
	endTakedown(n, v.At)
	current := n.Current()
	if v.Target() == current.Target() && v.File == current.File && !current.Denied {
		return
	}
	n.Warnings = nil
	for _, old := range n.Versions {
		if old.Target() == v.Target() && old.File == v.File {
			v.Restored, v.First = true, old.Upload()
			v.Project = cmp.Or(v.Project, old.Project)
		}
	}
	n.Versions = slices.DeleteFunc(n.Versions, func(old keys.SiteVersion) bool {
		return old.Target() == v.Target()
	})
	n.Versions = slices.Insert(n.Versions, 0, v)
}

// endTakedown puts a name back online, if it was taken down.
func endTakedown(n *keys.Site, at time.Time) {
	if n.Gone != nil {
		n.Gone, n.ReinstatedAt = nil, at
	}
}

// addPreview puts a preview first. It replaces a preview with the same content, and takes its
// label.
func addPreview(n *keys.Site, v keys.SiteVersion) {
	v.Label = "preview-" + strings.ToLower(rand.Text()[:16]) // unguessable
	i := slices.IndexFunc(n.Versions, func(old keys.SiteVersion) bool {
		return old.Preview && old.Target() == v.Target()
	})
	if i >= 0 {
		v.Label = n.Versions[i].Label
		n.Versions = slices.Delete(n.Versions, i, i+1)
	}
	n.Versions = slices.Insert(n.Versions, 0, v)
}

// trim removes the versions that a name no longer keeps. A version ages from the time when it was
// replaced. The current one always stays, and previews displace only each other.
func trim(n *keys.Site, now time.Time) {
	expired := func(since time.Time) bool {
		return n.KeepFor > 0 && !since.IsZero() && now.Sub(since) > n.KeepFor
	}
	versionsLeft, previewsLeft := cmp.Or(n.Keep, keepDefault), maxPreviews
	replaced := now
	var kept []keys.SiteVersion
	for _, v := range n.Versions {
		switch {
		case v.Preview && previewsLeft > 0 && !expired(v.At):
			kept = append(kept, v)
			previewsLeft--
		case !v.Preview && versionsLeft > 0 && !expired(replaced):
			kept = append(kept, v)
			versionsLeft--
			replaced = v.At
		}
	}
	if len(kept) == 0 && len(n.Versions) > 0 { // a name with only previews must not vanish
		kept = n.Versions[:1]
	}
	n.Versions = kept
}
