package moves

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
)

// requestBytes is the maximum size of a request without its list. The request is stored in the
// move's replicated record.
const requestBytes = 8 << 10

func parseStallTimeout(text string) (time.Duration, error) {
	return human.ParseDuration(cmp.Or(text, "2m"))
}

// normalize checks a request and sets its kind.
func (m *Moves) normalize(r *api.MoveRequest) error {
	if err := check(*r); err != nil {
		return err
	}
	if hasUser(r.From) {
		r.Token = "" // a token would override the password in the URL
	}
	kinds, err := m.kindsOf(r)
	if err != nil {
		return err
	}
	r.Kind = cmp.Or(r.Kind, kinds[0])
	if !slices.Contains(kinds, r.Kind) {
		return fmt.Errorf("kind: %s can only be %s", placeOf(*r), strings.Join(kinds, " or "))
	}
	if (r.Release || r.BlocksOnly) && r.Kind != api.MoveRepo {
		return fmt.Errorf("%s is not a kubo repository, which release and blocks_only need", placeOf(*r))
	}
	return nil
}

// check refuses a request that is invalid on any peer.
func check(r api.MoveRequest) error {
	places := slices.DeleteFunc([]string{r.From, r.List, r.To}, func(s string) bool { return s == "" })
	if len(places) != 1 {
		return errors.New("a move needs exactly one of from, list and to")
	}
	if hasRawPassword(r.From) || slices.ContainsFunc(r.Gateways, hasRawPassword) {
		return errors.New("percent-encode the password in the URL: %40 for @, %2F for /, %23 for #, " +
			"%3F for ? and %25 for %")
	}
	r.List = ""
	// Marshal cannot fail, because the request has only plain fields.
	if raw, _ := json.Marshal(r); len(raw) > requestBytes {
		return fmt.Errorf("the request has more than %d bytes besides its list", requestBytes)
	}
	if stallTimeout, err := parseStallTimeout(r.Patience); err != nil || stallTimeout < time.Second {
		return fmt.Errorf("patience: %q is not a time of at least 1s", r.Patience)
	}
	for _, gateway := range r.Gateways {
		if !isWeb(gateway) {
			return fmt.Errorf("gateways: %q is not a URL such as https://example.org", redacted(gateway))
		}
	}
	for _, node := range r.Nodes {
		if _, err := peer.AddrInfoFromString(node); err != nil {
			return fmt.Errorf("nodes: %q is not a multiaddress that ends with /p2p/ID", node)
		}
	}
	if err := folder.CheckAccess(cmp.Or(r.To, r.From), api.S3Access(r.S3)); err != nil {
		return err
	}
	switch {
	case r.S3.Endpoint != "" && !isWeb(r.S3.Endpoint):
		return errors.New("s3.endpoint: must be a URL such as https://s3.example.org")
	case r.Lost && !r.Release:
		return errors.New("lost requires release")
	case r.To == "" && r.Name+r.Label+r.Account != "":
		return errors.New("name, label and account select only for an export")
	case r.To != "" && !folder.IsBucket(r.To) && !filepath.IsAbs(r.To):
		return errors.New("to: must be an absolute path or s3://BUCKET/PREFIX")
	}
	return nil
}

// kindsOf returns the possible kinds of a move, the likeliest first. It also resolves a symbolic
// link or the name of a pinning service in r.From.
func (m *Moves) kindsOf(r *api.MoveRequest) ([]string, error) {
	switch {
	case r.To != "":
		return []string{api.MoveExport}, nil
	case r.List != "":
		return []string{api.MoveFile}, nil
	case folder.IsBucket(r.From):
		return []string{api.MoveFolder, api.MoveFilebase}, nil
	case isWeb(r.From) && r.Token != "":
		return []string{api.MoveService, api.MoveCluster}, nil
	case isWeb(r.From) && strings.Count(strings.TrimSuffix(r.From, "/"), "/") == 2:
		return []string{api.MoveCluster, api.MoveService, api.MoveFile}, nil
	case isWeb(r.From):
		return []string{api.MoveFile, api.MoveCluster, api.MoveService}, nil
	case filepath.IsAbs(r.From):
		kind, err := m.kindOfPath(r)
		if err != nil {
			return nil, cmp.Or(refuseContent(r.From), err)
		}
		return []string{kind}, nil
	}
	if err := refuseContent(r.From); err != nil {
		return nil, err
	}
	conf, err := m.o.Node.Repo.Config()
	if err != nil {
		return nil, err
	}
	service, ok := conf.Pinning.RemoteServices[r.From]
	if !ok {
		return nil, fmt.Errorf("%s is not an absolute path, a URL, a bucket, or a service that "+
			"\"ipfs pin remote\" has in this cluster; name other services by their URL",
			redacted(r.From))
	}
	r.From, r.Token = service.API.Endpoint, service.API.Key
	return []string{api.MoveService}, nil
}

// refuseContent returns an error if a source is a CID or a content path.
func refuseContent(from string) error {
	if content, err := parse.Path(from); err == nil {
		return fmt.Errorf("%s is on IPFS; pin it with \"underlay pin add\", or if it is a list, save "+
			"it with \"underlay get\" and adopt the file", content)
	}
	return nil
}

func (m *Moves) kindOfPath(r *api.MoveRequest) (string, error) {
	// If the path cannot be resolved, it is used as given, and os.Stat below reports the error.
	resolved, _ := filepath.EvalSymlinks(r.From)
	r.From = cmp.Or(resolved, filepath.Clean(r.From))
	if tier := m.o.Local.Adopted(); tier != nil {
		if _, adopted := tier.Repo(r.From); adopted {
			return api.MoveRepo, nil
		}
	}
	info, err := os.Stat(r.From)
	switch {
	case err != nil:
		return "", disk.NameUser(fmt.Errorf(
			"%w; the path must be readable for the process of the peer %s", err, m.o.Name))
	case kuborepo.Is(r.From):
		return api.MoveRepo, nil
	case info.IsDir():
		return api.MoveFolder, nil
	}
	return api.MoveFile, nil
}

// A place is the source or target of a move: a path, a URL or a bucket.

func isWeb(place string) bool {
	u, err := url.Parse(place)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}

func hasUser(place string) bool {
	u, err := url.Parse(place)
	return err == nil && u.User != nil
}

// hasRawPassword reports whether the password in a URL has an unescaped character such as / or #.
// The URL would then be misparsed, and part of the password be displayed or looked up as a host.
func hasRawPassword(place string) bool {
	if !strings.HasPrefix(place, "http") || !strings.Contains(place, "@") {
		return false
	}
	u, err := url.Parse(place)
	return err != nil || u.User != nil && strings.Contains(u.Path+u.RawQuery+u.Fragment, "@")
}

// redacted returns a path or URL without credentials.
func redacted(place string) string {
	if strings.Contains(place, "://") {
		return weburl.URL(place).Bare()
	}
	return place
}

func placeOf(r api.MoveRequest) string { return redacted(cmp.Or(r.From, r.To, "a list")) }
