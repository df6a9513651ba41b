package week

import (
	"fmt"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// websites are buckets that the leader publishes as names. Each step waits for the new version, so
// the model knows all versions.
type websites struct {
	*account
	sites map[string]*site // by name
}

type site struct {
	*bucket
	published nameState
}

// siteVersions is the number of versions that a name keeps by default.
const siteVersions = 10

func newWebsites(a *account) feature { return &websites{a, make(map[string]*site)} }

func (f *websites) steps() []step { return []step{{2, f.change}} }

func (f *websites) change() {
	label, ok := pick(f.worker, f.sites)
	s := f.sites[label]
	switch n := f.choices.IntN(10); {
	case f.tight(): // the leader would refuse the version
	case !ok:
		f.create()
	case n == 9, len(f.sites) > 2:
		f.remove(s)
	case n < 4:
		f.putObject(s.bucket, fmt.Sprint("d/page", n%2), f.draw())
		f.follow(s)
	case n < 6 && len(s.keys) > 1:
		f.deleteObject(s.bucket, sorted(s.keys)[0])
		f.follow(s)
	case n < 7:
		f.serve(s, s.published.down)
	case !s.published.down && !f.partner().tight():
		f.giveBucket(s.bucket)
		delete(f.sites, label)
		featureOf[*websites](f.partner()).sites[label] = s
		f.partner().check(0)
	}
}

func (f *websites) create() {
	s := &site{bucket: f.createBucket("site", false)}
	if !f.putObject(s.bucket, "page", f.draw()) {
		f.removeBucket(s.bucket)
		return
	}
	f.sites[s.name] = s
	f.serve(s, true)
}

// serve turns the website on or off.
func (f *websites) serve(s *site, on bool) {
	f.insist(fmt.Sprint("website ", s.name, " ", on), func(p peer) error {
		if !on {
			return errorOf(p.s3.DeleteBucketWebsite(p.ctx, &s3.DeleteBucketWebsiteInput{Bucket: &s.name}))
		}
		return errorOf(p.s3.PutBucketWebsite(p.ctx, &s3.PutBucketWebsiteInput{Bucket: &s.name,
			WebsiteConfiguration: &types.WebsiteConfiguration{
				IndexDocument: &types.IndexDocument{Suffix: new("index.html")}}}))
	})
	s.published.down = !on
	f.follow(s)
}

// follow waits until the name shows the objects of the bucket, unless it is down.
func (f *websites) follow(s *site) {
	if !s.published.down {
		folder := &content{files: s.folder()}
		await(f.caller, "the website "+s.name, folder.files, func(p peer) (map[string]*content, error) {
			n, err := stateOfName(s.name)(p)
			if err != nil || len(n.versions) == 0 {
				return nil, err
			}
			folder.cid = n.versions[0].cid
			return filesBelow(p, folder.cid, "")
		})
		f.notef("%s shows %s", s.name, folder)
		f.awaitCopies(f.admin, folder.cid) // no request has waited for them
		s.published = s.published.showing(folder, siteVersions)
	}
	f.checkSite(s)
}

// filesBelow reads the CIDs of all files in a folder, by path.
func filesBelow(p peer, cid, prefix string) (map[string]*content, error) {
	entries, err := p.api.List(p.ctx, cid)
	if err != nil {
		return nil, err
	}
	files := make(map[string]*content)
	for _, e := range entries {
		if !e.Dir {
			files[prefix+e.Name] = &content{cid: e.CID}
			continue
		}
		inner, err := filesBelow(p, e.CID, prefix+e.Name+"/")
		if err != nil {
			return nil, err
		}
		move(inner, files)
	}
	return files, nil
}

// remove removes the bucket, which takes the name down, and then the name.
func (f *websites) remove(s *site) {
	f.removeBucket(s.bucket)
	// The leader may have published the bucket while it was being emptied.
	last, through := query(f.caller, "the name "+s.name, stateOfName(s.name))
	if !last.down {
		f.failf("the name of the removed bucket %s: want it down, but %s shows %v", s.name, through,
			last)
	}
	f.removeName(s.name, last)
	delete(f.sites, s.name)
}

func (f *websites) holdings() (all []holding) {
	for _, label := range sorted(f.sites) {
		all = append(all, f.sites[label].bucket.holdings()...)
		for _, h := range f.sites[label].published.holdings(label) {
			h.claim = "the name " + label // the bucket has a claim of its own
			all = append(all, h)
		}
	}
	return all
}

func (f *websites) checkSite(s *site) {
	f.checkBucket(s.bucket)
	expect(f.caller, "the name "+s.name, s.published, stateOfName(s.name))
	f.expectName(s.name, s.published)
}

func (f *websites) check() {
	for _, label := range sorted(f.sites) {
		f.checkSite(f.sites[label])
	}
}

func (f *websites) giveTo(other feature) { move(f.sites, other.(*websites).sites) }

func (f *websites) clear() {
	for _, label := range sorted(f.sites) {
		f.remove(f.sites[label])
	}
}
