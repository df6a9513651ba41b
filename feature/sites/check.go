package sites

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode"

	unixfs "github.com/ipfs/boxo/ipld/unixfs/io"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/shared/keys"
)

// Check returns the warnings for a request that publishes a CID, and changes nothing. The name need
// not exist. It refuses a caller who may not publish there. The error has the status 503 if the
// content cannot be read in time.
func (s *Sites) Check(ctx context.Context, address string,
	b api.NameRequest) ([]api.Warning, error) {
	if b.Cid == "" {
		return nil, invalid("cid: is missing")
	}
	r, err := parseRequest(b)
	if err != nil {
		return nil, err
	}
	c, err := s.begin(ctx, address, true)
	if err != nil {
		return nil, err
	}
	if err := s.admit(ctx, c.target, r); err != nil {
		return nil, err
	}
	v, err := r.version(c.target.Site)
	if err != nil {
		return nil, err
	}
	if !s.canRead(ctx, v) {
		return nil, httperr.Refusal(http.StatusServiceUnavailable, fmt.Errorf("cannot check %s: it "+
			"was not found within %s; pin it first", v.Cid, inspectTimeout))
	}
	after := clone(c.target.Site)
	after.Plain = false
	r.apply(&after, v)
	after.Warnings = s.inspect(ctx, v)
	warnings := s.publicName(after).Warnings
	if v.Preview { // visitors keep the current version
		for i := range warnings {
			warnings[i].Breaks = warnings[i].Kind == api.WarnUnprotected // a preview is public too
		}
		return warnings, nil
	}
	follows, err := s.checkBucket(ctx, c.target)
	if err != nil {
		return nil, err
	}
	warnings = append(warnings, follows...)
	if slices.ContainsFunc(warnings, func(w api.Warning) bool { return w.Kind == api.WarnEmpty }) {
		return warnings, nil
	}
	return append(warnings, s.compare(ctx, c.target.Site, v, after.SPA)...), nil
}

func (s *Sites) canRead(ctx context.Context, v keys.SiteVersion) bool {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	return s.root(ctx, v) != nil
}

// compare warns if a folder does not look like the next version of a name's current folder. spa
// says whether it will be served as a single-page app.
func (s *Sites) compare(ctx context.Context, n keys.Site, next keys.SiteVersion,
	spa bool) []api.Warning {
	current := n.Current()
	if current.Path != "" || sameCID(current.Cid, next.Cid) {
		return nil
	}
	ctx, cancel := context.WithTimeout(blocks.ForReader(ctx), inspectTimeout)
	defer cancel()
	from, fromErr := unixfs.NewDirectoryFromNode(s.o.DAG, s.root(ctx, current))
	to, toErr := unixfs.NewDirectoryFromNode(s.o.DAG, s.root(ctx, next))
	if fromErr != nil || toErr != nil {
		return nil
	}
	if !isMissing(ctx, from, homeFile) && isMissing(ctx, to, homeFile) &&
		isMissing(ctx, to, website.RedirectsFile) && (!spa || isMissing(ctx, to, website.FallbackPage)) {
		return []api.Warning{{Kind: api.WarnNoHomePage, Breaks: true, Text: fmt.Sprintf("the folder "+
			"has no %s, so a list of its files replaces the website %s", homeFile, n.Label)}}
	}
	named := current.Project != "" && next.Project != ""
	if named && current.Project == next.Project ||
		!named && !shareNoWord(s.homeOf(ctx, from).title, s.homeOf(ctx, to).title) {
		return nil
	}
	was, is := s.scanFolder(ctx, from, false), s.scanFolder(ctx, to, false)
	var text string
	switch {
	case named && !is.isVersionOf(was):
		text = fmt.Sprintf("%s shows the project %q, and this replaces it with the project %q",
			n.Label, current.Project, next.Project)
	case !named && is.isUnrelatedTo(was):
		text = fmt.Sprintf("%s shows the website %.80q, and this replaces it with %.80q", n.Label,
			was.home.title, is.home.title)
	default:
		return nil
	}
	return []api.Warning{{Kind: api.WarnOtherProject, Breaks: true,
		Text: text + "; to keep both, choose another name"}}
}

// isMissing reports whether a folder certainly has no entry with a name.
func isMissing(ctx context.Context, folder unixfs.Directory, name string) bool {
	_, err := folder.Find(ctx, name)
	return errors.Is(err, fs.ErrNotExist)
}

// isVersionOf reports whether a folder is evidently a new version of an old one. It has the same
// title and most of the old paths. Without a title, most files must be unchanged.
func (s folderScan) isVersionOf(old folderScan) bool {
	kept := 0
	for at, was := range old.files {
		if is, ok := s.files[at]; ok && (s.home.title != "" || is == was) {
			kept++
		}
	}
	return s.home.title == old.home.title && 2*kept > len(old.files)
}

// isUnrelatedTo reports whether a website is evidently not a new version of an old one. Their
// titles share no word, and most of the old pages are missing. Other files count only if there are
// no pages, because websites with the same theme share them.
func (s folderScan) isUnrelatedTo(old folderScan) bool {
	if !s.complete || !shareNoWord(s.home.title, old.home.title) {
		return false
	}
	paths := old.pages()
	if len(paths) == 0 {
		paths = slices.DeleteFunc(slices.Collect(maps.Keys(old.files)),
			func(at string) bool { return at == homeFile })
	}
	missing := 0
	for _, at := range paths {
		if _, ok := s.files[at]; !ok {
			missing++
		}
	}
	return 2*missing > len(paths)
}

// shareNoWord reports whether two titles both have words, but none in common.
func shareNoWord(first, second string) bool {
	a, b := wordsOf(first), wordsOf(second)
	return len(a) > 0 && len(b) > 0 &&
		!slices.ContainsFunc(a, func(word string) bool { return slices.Contains(b, word) })
}

func wordsOf(title string) []string {
	return strings.FieldsFunc(strings.ToLower(title), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
}

// BucketFinder returns the bucket that a name follows, or "".
type BucketFinder func(context.Context, api.Name) (string, error)

// UseBuckets lets checks warn about names that follow a bucket. Call it before the first request.
func (s *Sites) UseBuckets(find BucketFinder) { s.bucketOf = find }

// checkBucket warns if the next change of a bucket would replace a new version of a name.
func (s *Sites) checkBucket(ctx context.Context, n name) ([]api.Warning, error) {
	if s.bucketOf == nil || !n.exists() {
		return nil, nil
	}
	public, err := s.withCopies(ctx, n.Site)
	if err != nil {
		return nil, err
	}
	bucket, err := s.bucketOf(ctx, public)
	if err != nil {
		return nil, fmt.Errorf("look for a bucket that %s follows: %w", n.Label, err)
	}
	if bucket == "" {
		return nil, nil
	}
	text := fmt.Sprintf("%s follows the bucket %s, whose next change replaces this version; upload "+
		"to the bucket, or choose another name", n.Label, bucket)
	return []api.Warning{{Kind: api.WarnFollowsBucket, Breaks: true, Text: text}}, nil
}
