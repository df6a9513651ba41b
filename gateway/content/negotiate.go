package content

import (
	"mime"
	"net/http"
	"strings"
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
		for _, f := range formats {
			if v.query.Get("format") == f[0] {
				v.format = f[0]
			}
		}
	}
	unknown := false
	for element := range strings.SplitSeq(strings.Join(v.r.Header["Accept"], ","), ",") {
		kind, _, _ := strings.Cut(element, ";")
		kind = strings.TrimSpace(kind)
		for _, f := range formats {
			if kind == f[1] && (v.format == "" || v.format == f[0]) && !isExcluded(element) {
				v.format = f[0]
				v.accept = element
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

// isExcluded reports whether an element of Accept has the weight 0.
func isExcluded(element string) bool {
	_, parameters, _ := mime.ParseMediaType(element)
	return parameters["q"] != "" && strings.Trim(parameters["q"], "0.") == ""
}

// wantsFile reports whether a file or directory at the path is served as it is.
func (v *visit) wantsFile() bool {
	return v.format == "" || v.format == "json" || v.format == "cbor"
}
