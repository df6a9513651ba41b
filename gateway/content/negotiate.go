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
func (v *visit) parse() error {
	if v.r.URL.RawQuery != "" {
		v.query = v.r.URL.Query()
		if err := v.parseFormat(); err != nil {
			return err
		}
	}
	unknown := false
	for element := range strings.SplitSeq(strings.Join(v.r.Header["Accept"], ","), ",") {
		kind := typeIn(element)
		for _, f := range formats {
			if kind == f[1] && (v.format == "" || v.format == f[0]) && !isExcluded(element) {
				v.format = f[0]
				v.accept = strings.ToLower(element)
				return nil
			}
		}
		unknown = unknown || strings.HasPrefix(kind, "application/vnd.ip") && !isExcluded(element)
	}
	if unknown && v.format == "" {
		return refuse(http.StatusBadRequest,
			"the Accept header asks for a format that this gateway does not know")
	}
	return nil
}

// parseFormat reads ?format= in either case. It refuses a misspelt format, because the client would
// save the plain file in its place.
func (v *visit) parseFormat() error {
	asked := strings.ToLower(v.query.Get("format"))
	if asked == "" {
		return nil
	}
	for _, f := range formats {
		if asked == f[0] {
			v.format = asked
			v.query.Set("format", asked) // for boxo's handler
			return nil
		}
	}
	words := strings.FieldsFunc(asked, func(c rune) bool { return c < 'a' || c > 'z' })
	if strings.Contains(asked, "vnd.ip") || slices.Contains([]string{"raw", "car", "carv", "tar",
		"ipnsrecord", "dagjson", "dagcbor", "dagpb"}, strings.Join(words, "")) {
		return v.unknownFormat()
	}
	return nil
}

// hasUnknownFormat reports whether ?format= is none of the gateway's. That is a mistake for a
// listing or for structured data, which have no parameters of their own.
func (v *visit) hasUnknownFormat() bool {
	asked := v.query.Get("format")
	return v.format == "" && asked != "" && asked != "html"
}

func (v *visit) unknownFormat() error {
	var names []string
	for _, f := range formats {
		names = append(names, f[0])
	}
	return refuse(http.StatusBadRequest, "this gateway does not know the format %.40q; use one of %s",
		v.query.Get("format"), strings.Join(names, ", "))
}

// typeIn returns the media type of an element of Accept, in lower case.
func typeIn(element string) string {
	kind, _, _ := strings.Cut(element, ";")
	return strings.ToLower(strings.TrimSpace(kind))
}

// accepts reports whether the Accept header names one of the media types.
func (v *visit) accepts(kinds ...string) bool {
	for element := range strings.SplitSeq(strings.Join(v.r.Header["Accept"], ","), ",") {
		if slices.Contains(kinds, typeIn(element)) && !isExcluded(element) {
			return true
		}
	}
	return false
}

// Codecs that package cid has no names for.
const plainCBOR, plainJSON = 0x51, 0x200

// needsConversion reports whether the requested format is another codec than that of a block.
func (v *visit) needsConversion(codec uint64) bool {
	switch v.format {
	case "json":
		return codec == cid.DagCBOR || codec == plainCBOR
	case "cbor":
		return codec == cid.DagJSON || codec == plainJSON
	case "dag-json":
		return codec != cid.DagJSON && !v.o.Config.AllowCodecConversion
	case "dag-cbor":
		return codec != cid.DagCBOR && !v.o.Config.AllowCodecConversion
	}
	return false
}

// settleForStored drops a format that needs a conversion, if only Accept asks for it and also
// allows the block as it is stored. It reports whether it did.
func (v *visit) settleForStored(codec uint64) bool {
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
	if !v.needsConversion(codec) || v.query.Get("format") == v.format || !v.accepts(stored...) {
		return false
	}
	v.format, v.accept = "", ""
	return true
}

// isExcluded reports whether an element of Accept has the weight 0.
func isExcluded(element string) bool {
	_, parameters, _ := mime.ParseMediaType(element)
	return parameters["q"] != "" && strings.Trim(parameters["q"], "0.") == ""
}

// wantsFile reports whether a file or directory at the path is served as it is.
func (v *visit) wantsFile() bool {
	return v.format == "" || v.format == "json" || v.format == "cbor"
}
