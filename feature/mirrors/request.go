package mirrors

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	defaultPiece   = 1 << 30
	defaultKeepFor = 30 * 24 * time.Hour
	defaultEvery   = 5 * time.Minute

	minEvery       = 10 * time.Second
	maxSize        = 1 << 60 // sums of a few sizes cannot overflow
	maxSourceBytes = 2 << 10
)

var (
	validName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{0,62}$`)
	listFile  = regexp.MustCompile(`(?i)\.(txt|csv|tsv|jsonl?|ndjson|ya?ml)$`)
)

// CheckRequest returns an error if a field of a request is invalid. It reads no state.
func CheckRequest(q api.MirrorRequest) error { return new(settings).apply(q) }

// apply sets the fields that a request names. The error has the status 400.
func (s *settings) apply(q api.MirrorRequest) error {
	before := s.Part
	return cmp.Or(
		setField("name", q.Name, &s.Name, parseName),
		setField("source", q.Source, &s.Source, parseSource),
		setField("max", q.Max, &s.Max, parseSize),
		setField("piece", q.Piece, &s.Piece, parseSize),
		setField("keep_for", q.KeepFor, &s.KeepFor, durationFrom(0, human.ParseLifetime)),
		setField("every", q.Every, &s.Every, durationFrom(minEvery, human.ParseDuration)),
		setField("part", q.Part, &s.Part, func(text string) (string, error) {
			part, start, err := parsePart(text)
			if part != before {
				s.Start = start
			}
			return part, err
		}))
}

func setField[T any](name, text string, to *T, parse func(string) (T, error)) (err error) {
	if text == "" {
		return nil
	}
	if *to, err = parse(strings.TrimSpace(text)); err != nil {
		return fault.Errorf(http.StatusBadRequest, "%s: %w", name, err)
	}
	return nil
}

func parseName(text string) (string, error) {
	if !validName.MatchString(text) {
		return "", errors.New("use up to 63 lower-case letters, digits, dots and hyphens")
	}
	return text, nil
}

func parseSize(text string) (uint64, error) {
	size, err := human.ParseSize(text)
	if err == nil && (size < minCost || size > maxSize) {
		err = errors.New("give a size from 1KiB to 1EiB with its unit, such as 200GB")
	}
	return size, err
}

func durationFrom(least time.Duration,
	parse func(string) (time.Duration, error)) func(string) (time.Duration, error) {
	return func(text string) (time.Duration, error) {
		d, err := parse(text)
		if err == nil && d < least {
			err = fmt.Errorf("must be at least %s", least)
		}
		return d, err
	}
}

// parsePart returns a part in its normal form, and its start on the ring.
func parsePart(text string) (part string, start float64, _ error) {
	if text == "random" {
		return "", rand.Float64(), nil
	}
	first, second, _ := strings.Cut(text, "/")
	k, errK := strconv.ParseUint(first, 10, 20)
	n, errN := strconv.ParseUint(second, 10, 20)
	if errK != nil || errN != nil || k < 1 || k > n {
		return "", 0, errors.New("write 2/5 for the second of five parts, or random")
	}
	return fmt.Sprintf("%d/%d", k, n), float64(k-1) / float64(n), nil
}

// parseSource returns a source as a content path, or as the URL of a list. A gateway's URL stands
// for its content, unless it ends like the file of a list.
func parseSource(text string) (string, error) {
	if len(text) > maxSourceBytes {
		return "", fmt.Errorf("is longer than %d bytes", maxSourceBytes)
	}
	first, below, _ := strings.Cut(text, "/")
	if _, err := ipns.NameFromString(first); err == nil && !strings.HasPrefix(first, "Qm") {
		text = "/ipns/" + text
	} else if _, err := cid.Decode(first); err == nil {
		text = "/ipfs/" + text
	}
	content, contentErr := parse.Path(text)
	u, err := url.Parse(text)
	isWeb := err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
	switch {
	case isWeb && u.User != nil:
		return "", errors.New("a URL with a user or a password is not supported; use a public list")
	case isWeb && (contentErr != nil || listFile.MatchString(u.Path)):
		u.Fragment = ""
		return u.String(), nil
	}
	if host, ok := parse.Host(first); ok && contentErr != nil && !listFile.MatchString(text) {
		content, contentErr = parse.Path("/ipns/" + host + "/" + below)
	}
	if contentErr != nil {
		return "", errors.New("give an IPNS name, a domain with a DNSLink, a CID, or the URL of a " +
			"list with its https://")
	}
	return strings.TrimSuffix(content.String(), "/"), nil
}

// isURL reports whether a result of parseSource is the URL of a list.
func isURL(source string) bool { return !strings.HasPrefix(source, "/") }

// nameFor derives a name from a result of parseSource: its domain, or the end of its ID.
func nameFor(source string) string {
	name, _, _ := strings.Cut(strings.ToLower(strings.Split(source, "/")[2]), ":")
	const idLength, maxDomain = 8, 40
	if len(name) > maxDomain {
		name = name[len(name)-idLength:]
	}
	if !validName.MatchString(name) {
		return "mirror"
	}
	return name
}
