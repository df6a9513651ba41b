package api

import (
	"cmp"
	"time"
)

// Name is a label under which people publish a file or folder. It points to the current version and
// keeps earlier ones.
type Name struct {
	Label string `json:"label"`           // in addresses: price-list
	Title string `json:"title,omitempty"` // for people: Price list
	// IPNS is the name in the IPFS network, /ipns/IPNS. It never changes.
	IPNS    string `json:"ipns,omitempty"`
	Account string `json:"account,omitempty"` // the owner; empty: the operator
	// Plain marks a name published only with `ipfs name publish`. As in kubo, it pins nothing, and its
	// only address is the IPNS name. A new version, label or setting from this API clears the flag.
	Plain bool `json:"plain,omitempty"`
	// Gateway is the URL of the responding peer's gateway, for Address.
	Gateway string `json:"gateway,omitempty"`
	// URL is the name's own host, below gateway.sites_domain or a public gateway with subdomains.
	URL string `json:"url,omitempty"`
	// LocalURL replaces URL on a gateway that only its own machine reaches. It is a host below
	// localhost, which browsers resolve and many other programs do not.
	LocalURL string `json:"local_url,omitempty"`
	// Hosts are the custom domains of the name.
	Hosts []string `json:"hosts,omitempty"`
	// Former are earlier labels. They still resolve to this name.
	Former []string `json:"former,omitempty"`
	// Versions are those retained, latest first. The first one that is not a preview is current.
	Versions []Version `json:"versions"`
	// Keep is how many versions are kept, and KeepFor how long; 0: the default, and forever.
	Keep    int           `json:"keep,omitempty"`
	KeepFor time.Duration `json:"keep_for,omitempty"`
	// Copies is the name's own number of copies, for all its versions; nil: the cluster's default.
	Copies *CopyRange `json:"copies,omitempty"`
	// SPA marks a single-page app. Its 200.html or index.html serves the pages that have no file.
	SPA bool `json:"spa,omitempty"`
	// Editors are the accounts that the name is shared with. Tenants see none.
	Editors []string `json:"editors,omitempty"`
	// Gone is set while the name is taken down.
	Gone *Takedown `json:"gone,omitempty"`
	// Warnings are the mistakes in the current version. The response to a preview lists the preview's
	// mistakes instead.
	Warnings []Warning `json:"warnings,omitempty"`
}

// Version is content that a name points to, or once pointed to.
type Version struct {
	Cid string `json:"cid"`
	// Path is set if `ipfs name publish` has published a path below Cid, or another name.
	Path string    `json:"path,omitempty"`
	At   time.Time `json:"at"`           // zero if a release before 0.3 published it
	By   string    `json:"by,omitempty"` // the account that published it
	// File is the name of a single file, for downloads.
	File string `json:"file,omitempty"`
	// Preview marks a version that was never current. It has its own Label and URLs.
	Preview  bool   `json:"preview,omitempty"`
	Label    string `json:"label,omitempty"`
	URL      string `json:"url,omitempty"`
	LocalURL string `json:"local_url,omitempty"`
	// Undone marks a version that was rolled back. ReturnPrevious skips it from then on.
	Undone bool `json:"undone,omitempty"`
	// Denied marks content whose CID was also taken down.
	Denied bool `json:"denied,omitempty"`
	// Project identifies the project that built the version, if the publisher named one.
	Project string `json:"project,omitempty"`
	// Person is the name of the user or token that acted for By. It is empty if By is its own account.
	Person string `json:"person,omitempty"`
	// MadeCurrent is set for a restored version, and for a preview that was published later. At, By
	// and Person still describe its first upload.
	MadeCurrent Stamp `json:"made_current,omitzero"`
}

// Stamp records the time and the author of a change. Its fields are those of Version.
type Stamp struct {
	At     time.Time `json:"at"`
	By     string    `json:"by,omitempty"`
	Person string    `json:"person,omitempty"`
}

// Latest returns the change that last made the version current, or that uploaded a preview.
func (v Version) Latest() Stamp { return cmp.Or(v.MadeCurrent, Stamp{v.At, v.By, v.Person}) }

// Takedown records who took a name down, and when.
type Takedown struct {
	At time.Time `json:"at"`
	By string    `json:"by,omitempty"`
}

// Current returns the version that the name points to, or the zero Version.
func (n Name) Current() Version {
	for _, v := range n.Versions {
		if !v.Preview {
			return v
		}
	}
	return Version{}
}

// Called returns the title, or the label if there is none.
func (n Name) Called() string { return cmp.Or(n.Title, n.Label) }

// Address returns the link to send to people, given the URL of a gateway. It does not depend on the
// DNS records of a custom domain.
func (n Name) Address(gateway string) string {
	if n.Plain {
		return gateway + "/ipns/" + n.IPNS
	}
	return cmp.Or(n.URL, gateway+"/ipns/"+n.Label+n.Current().slash())
}

// Target returns the content path of the version. It is empty for the zero Version.
func (v Version) Target() string {
	if v.Path != "" || v.Cid == "" {
		return v.Path
	}
	return "/ipfs/" + v.Cid
}

// Address returns a link to this exact version, given the URL of a gateway.
func (v Version) Address(gateway string) string {
	if v.Label == "" {
		return gateway + v.Target() + v.slash()
	}
	return cmp.Or(v.URL, gateway+"/ipns/"+v.Label+v.slash())
}

func (v Version) slash() string {
	if v.File != "" {
		return ""
	}
	return "/"
}

// Special values in a NameRequest.
const (
	OverNothing    = "nothing"  // Over: the name must have no current version yet
	ReturnPrevious = "previous" // Return: the version before the current one
)

// NameRequest is the body of POST /names/NAME. All its changes are applied atomically.
type NameRequest struct {
	// Over is the CID that the caller expects to be current, or OverNothing. On a mismatch, nothing
	// changes and the status is 409.
	Over string `json:"over,omitempty"`

	// Force allows a version that ends a takedown, or has a warning of the kind WarnUnprotected. It is
	// sent as the parameter force.
	Force bool `json:"-"`

	// Cid publishes content as the current version. It creates the name if there is none.
	Cid  string `json:"cid,omitempty"`
	File string `json:"file,omitempty"` // name of a single file, for downloads
	// Uploaded says that the publisher has just added the content, pinned for at most an hour. The
	// name's pin replaces it.
	Uploaded bool `json:"uploaded,omitempty"`
	Preview  bool `json:"preview,omitempty"` // keeps the version without making it current
	// PreviewSPA serves a preview as a single-page app. Name.SPA is set when it becomes current.
	PreviewSPA bool `json:"preview_spa,omitempty"`
	// Project identifies the project that built the content, such as the name of its package.
	Project string `json:"project,omitempty"`

	// Return makes a retained version or a preview current. It is a CID or ReturnPrevious.
	Return string `json:"return,omitempty"`

	Label string `json:"label,omitempty"` // a new label; the old one keeps working
	Title string `json:"title,omitempty"`
	// Account transfers the name to the account with this name or ID; "cluster" is the operator's.
	Account string `json:"account,omitempty"`
	// Share makes the account with this name or ID an editor, and Unshare ends that.
	Share   string `json:"share,omitempty"`
	Unshare string `json:"unshare,omitempty"`

	Hosts   *[]string `json:"hosts,omitempty"` // replaces the custom domains
	Keep    *int      `json:"keep,omitempty"`
	KeepFor *string   `json:"keep_for,omitempty"` // a duration such as 90d; 0: forever
	SPA     *bool     `json:"spa,omitempty"`      // sets or clears Name.SPA
	// Copies gives all versions their own number of copies. The zero value is the cluster's default.
	Copies *CopyRange `json:"copies,omitempty"`

	// Gone takes the name down everywhere, or restores it.
	Gone *bool `json:"gone,omitempty"`
	// Content, with Gone, also denies the CIDs of all versions. Only administrators may do that.
	Content bool `json:"content,omitempty"`
}

// NeedsOwner reports whether the request changes more than the content of a name and SPA. Editors
// and tokens with the scope publish:NAME may not make such a request.
func (r NameRequest) NeedsOwner() bool {
	return r != NameRequest{Over: r.Over, Cid: r.Cid, File: r.File, Uploaded: r.Uploaded,
		Preview: r.Preview, PreviewSPA: r.PreviewSPA, Project: r.Project, Return: r.Return, SPA: r.SPA,
		Force: r.Force}
}

// The values of Domain.State.
const (
	DomainWorks       = "works"
	DomainNoRecord    = "no_record"
	DomainWrongRecord = "wrong_record"
	DomainCached      = "cached"      // the record is right, but resolvers still have an old answer
	DomainProxy       = "proxy"       // a proxy responds instead of the gateway
	DomainUnreachable = "unreachable" // the record is right, but no gateway responds
	DomainCAA         = "caa"         // a CAA record forbids the certificate
	DomainCertificate = "certificate" // only the certificate is missing
	DomainUnknown     = "unknown"     // the check itself failed
)

// Domain is the result of checking a custom domain of a name.
type Domain struct {
	Host  string `json:"host"`
	URL   string `json:"url"`
	State string `json:"state"`
	// Text explains the state, and what to do about it.
	Text string `json:"text"`
	// Records are the DNS records to enter at the domain's provider.
	Records []DNSRecord `json:"records"`
}

// DNSRecord is a record in a DNS zone.
type DNSRecord struct {
	Name  string `json:"name"`
	Type  string `json:"type"`
	Value string `json:"value"`
}

// ExportedKey is the private key of an IPNS name, and the state of the name.
type ExportedKey struct {
	IPNS string `json:"ipns"`
	// Key is the content of a file for `ipfs key import`, in its default format.
	Key []byte `json:"key,omitempty"`
	// Target and Sequence are those of the cluster's record. Target is empty if there is none.
	Target   string `json:"target,omitempty"`
	Sequence uint64 `json:"sequence"`
}
