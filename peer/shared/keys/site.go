package keys

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
)

// This file has the stored record of a published name. Only feature/sites writes it. It is here
// because a key cannot be removed while a name needs it, and package ipns resolves its addresses.

// Site is the record of a published name. Its JSON is a stored format.
type Site struct {
	// IPNS and Account are the name and the owner of the key. Readers fill them in.
	IPNS    string `json:"-"`
	Account string `json:"-"`

	Label string `json:"label"`
	Title string `json:"title,omitempty"`
	// Plain names come from `ipfs name publish`. They pin nothing, and have no address but IPNS.
	Plain  bool     `json:"plain,omitempty"`
	Hosts  []string `json:"hosts,omitempty"`  // custom domains
	Former []string `json:"former,omitempty"` // earlier labels, which still lead to the name
	// Versions are the kept ones, latest first.
	Versions []SiteVersion `json:"versions"`
	Keep     int           `json:"keep,omitempty"`     // number of versions; 0: the default
	KeepFor  time.Duration `json:"keep_for,omitempty"` // 0: forever
	Gone     *SiteTakedown `json:"gone,omitempty"`
	Warnings []SiteWarning `json:"warnings,omitempty"` // about the current version
	// ReinstatedAt is the end of the latest takedown. Versions that were replaced by then stay
	// offline.
	ReinstatedAt time.Time `json:"back,omitzero"`
	// SPA marks a single-page app. Its 200.html or index.html serves the pages that have no file.
	SPA bool `json:"spa,omitempty"`
	// Editors may change the content, besides the owner.
	Editors []SiteEditor `json:"editors,omitempty"`
}

// SiteEditor is an account that a published name is shared with.
type SiteEditor struct {
	Account string `json:"account"`
	Tenure  string `json:"tenure,omitempty"` // of the account; the right ends when that changes
}

// SiteVersion is content that a published name leads to, or once led to. At, By and Person describe
// the change that last made it current, because releases before 0.4 expire versions by At.
type SiteVersion struct {
	Cid     string    `json:"cid"`
	Path    string    `json:"path,omitempty"` // a path below Cid, or another name
	At      time.Time `json:"at"`             // zero if a release before 0.3 published it
	By      string    `json:"by,omitempty"`
	File    string    `json:"file,omitempty"`    // the name of a single file
	Preview bool      `json:"preview,omitempty"` // it was never current
	Label   string    `json:"label,omitempty"`   // the address of a preview
	Undone  bool      `json:"undone,omitempty"`  // it was rolled back
	Denied  bool      `json:"denied,omitempty"`  // its CID was taken down
	// SPA marks a preview as a single-page app, although its name is none.
	SPA bool `json:"spa,omitempty"`
	// Project identifies the project that built the version, if the publisher named one.
	Project string `json:"project,omitempty"`
	Person  string `json:"person,omitempty"` // the user or token that acted for By
	// Restored marks a kept version or preview that was made current. First describes its upload.
	Restored bool      `json:"restored,omitempty"`
	First    SiteStamp `json:"first,omitzero"`
}

// SiteStamp records the time and the author of a change. Its fields are those of SiteVersion.
type SiteStamp struct {
	At     time.Time `json:"at"`
	By     string    `json:"by,omitempty"`
	Person string    `json:"person,omitempty"`
}

// SiteTakedown records who took a published name down, and when.
type SiteTakedown struct {
	At time.Time `json:"at"`
	By string    `json:"by,omitempty"`
}

// SiteWarning is a mistake in a rule file of a website.
type SiteWarning struct {
	File string `json:"file"`
	Line int    `json:"line,omitempty"` // 0: the whole file
	Text string `json:"text"`
	Kind string `json:"kind,omitempty"` // as in the API
}

// Sites returns the table of the published names, by IPNS name.
func Sites(s records.State) records.Table[Site] {
	return records.NewTable[Site](s, space.Name+"/")
}

// Current returns the latest version that is not a preview, or the zero SiteVersion.
func (s Site) Current() SiteVersion {
	for _, v := range s.Versions {
		if !v.Preview {
			return v
		}
	}
	return SiteVersion{}
}

// EmptyFolder is the target of the IPNS record of a name that was taken down or removed.
const EmptyFolder = "/ipfs/bafyaabakaieac"

// Target returns the required target of the name's IPNS record.
func (s Site) Target() string {
	if s.Gone != nil {
		return EmptyFolder
	}
	return cmp.Or(s.Current().Target(), EmptyFolder)
}

// DisplayName returns the title, or the label if there is none.
func (s Site) DisplayName() string { return cmp.Or(s.Title, s.Label) }

// Target returns the content path of the version. It is empty for the zero SiteVersion.
func (v SiteVersion) Target() string {
	if v.Path != "" || v.Cid == "" {
		return v.Path
	}
	return "/ipfs/" + v.Cid
}

// Upload returns the change that first added the version to its name.
func (v SiteVersion) Upload() SiteStamp {
	if v.Restored {
		return v.First
	}
	return SiteStamp{v.At, v.By, v.Person}
}

// checkUnused returns an error if a published name with pinned versions needs a key.
func (k *Keys) checkUnused(ctx context.Context, key Key) error {
	site, err := Sites(k.values).Get(consensus.WithStale(ctx), key.Name.String())
	if err != nil {
		return err
	}
	if site.Revision == 0 || site.Value.Plain {
		return nil
	}
	return httperr.With(http.StatusConflict, fmt.Errorf("the published name %s needs this key; "+
		"remove the name first with \"underlay names rm\"", site.Value.Label))
}
