package content

import (
	"mime"
	"net/http"
	"slices"
	"strings"

	"github.com/ipfs/go-cid"
)

// formats are the values of ?format= with their media types. Other values may be meant for a page.
var formats = [...][2]string{
	{"raw", "application/vnd.ipld.raw"}, {"car", "application/vnd.ipld.car"},
	{"tar", "application/x-tar"}, {"ipns-record", "application/vnd.ipfs.ipns-record"},
	{"json", "application/json"}, {"dag-json", "application/vnd.ipld.dag-json"},
	{"cbor", "application/cbor"}, {"dag-cbor", "application/vnd.ipld.dag-cbor"},
}

// parse reads the query and the requested format. The query has precedence over Accept.
func (cr *contentRequest) parse() error {
	if cr.r.URL.RawQuery != "" {
		cr.query = cr.r.URL.Query()
		if err := cr.parseFormat(); err != nil {
			return err
		}
	}
	unknown := false
	for element := range strings.SplitSeq(strings.Join(cr.r.Header["Accept"], ","), ",") {
		kind := typeIn(element)
		for _, f := range formats {
			if kind == f[1] && (cr.format == "" || cr.format == f[0]) && !isExcluded(element) {
				cr.format = f[0]
				cr.accept = strings.ToLower(element)
				return nil
			}
		}
		unknown = unknown || strings.HasPrefix(kind, "application/vnd.ip") && !isExcluded(element)
	}
	if unknown && cr.format == "" {
		return refuse(http.StatusBadRequest,
			"the Accept header asks for a format that this gateway does not know")
	}
	return nil
}

// parseFormat reads ?format= in either case. It refuses a misspelt format, because the client would
// save the plain file in its place.
func (cr *contentRequest) parseFormat() error {
	requested := strings.ToLower(cr.query.Get("format"))
	if requested == "" {
		return nil
	}
	for _, f := range formats {
		if requested == f[0] {
			cr.format = requested
			cr.query.Set("format", requested) // for boxo's handler
			return nil
		}
	}
	words := strings.FieldsFunc(requested, func(c rune) bool { return c < 'a' || c > 'z' })
	if strings.Contains(requested, "vnd.ip") || slices.Contains([]string{"raw", "car", "carv", "tar",
		"ipnsrecord", "dagjson", "dagcbor", "dagpb"}, strings.Join(words, "")) {
		return cr.unknownFormat()
	}
	return nil
}

// hasUnknownFormat reports whether ?format= is none of the gateway's. That is a mistake for a
// listing or for structured data, which have no parameters of their own.
func (cr *contentRequest) hasUnknownFormat() bool {
	requested := cr.query.Get("format")
	return cr.format == "" && requested != "" && requested != "html"
}

func (cr *contentRequest) unknownFormat() error {
	var names []string
	for _, f := range formats {
		names = append(names, f[0])
	}
	return refuse(http.StatusBadRequest, "this gateway does not know the format %.40q; use one of %s",
		cr.query.Get("format"), strings.Join(names, ", "))
}

// typeIn returns the media type of an element of Accept, in lower case.
func typeIn(element string) string {
	kind, _, _ := strings.Cut(element, ";")
	return strings.ToLower(strings.TrimSpace(kind))
}

// accepts reports whether the Accept header names one of the media types.
func (cr *contentRequest) accepts(kinds ...string) bool {
	for element := range strings.SplitSeq(strings.Join(cr.r.Header["Accept"], ","), ",") {
		if slices.Contains(kinds, typeIn(element)) && !isExcluded(element) {
			return true
		}
	}
	return false
}

// Codecs that package cid has no names for.
const plainCBOR, plainJSON = 0x51, 0x200

// needsConversion reports whether the requested format is another codec than that of a block.
func (cr *contentRequest) needsConversion(codec uint64) bool {
	switch cr.format {
	case "json":
		return codec == cid.DagCBOR || codec == plainCBOR
	case "cbor":
		return codec == cid.DagJSON || codec == plainJSON
	case "dag-json":
		return codec != cid.DagJSON && !cr.o.Config.AllowCodecConversion
	case "dag-cbor":
		return codec != cid.DagCBOR && !cr.o.Config.AllowCodecConversion
	}
	return false
}

// fallBackToStored drops a format that needs a conversion, if only Accept asks for it and also
// allows the block as it is stored. It reports whether it did.
func (cr *contentRequest) fallBackToStored(codec uint64) bool {
	stored := []string{"*/*"}
	switch codec {
	case cid.DagCBOR:
		stored = append(stored, "application/*", "application/vnd.ipld.dag-cbor", "application/cbor")
	case cid.DagJSON:
		stored = append(stored, "application/*", "application/vnd.ipld.dag-json", "application/json")
	case plainCBOR:
		stored = append(stored, "application/*", "application/cbor")
	case plainJSON:
		stored = append(stored, "application/*", "application/json")
	}
	if !cr.needsConversion(codec) || cr.query.Get("format") == cr.format || !cr.accepts(stored...) {
		return false
	}
	cr.format, cr.accept = "", ""
	return true
}

// isExcluded reports whether an element of Accept has the weight 0.
func isExcluded(element string) bool {
	_, parameters, _ := mime.ParseMediaType(element)
	return parameters["q"] != "" && strings.Trim(parameters["q"], "0.") == ""
}

// wantsFile reports whether a file or directory at the path is served as it is.
func (cr *contentRequest) wantsFile() bool {
	return cr.format == "" || cr.format == "json" || cr.format == "cbor"
}
