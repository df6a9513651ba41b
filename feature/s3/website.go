package s3

import (
	"encoding/xml"
	"net/http"

	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"
)

// checkWebsite refuses a website configuration with parts that the gateway would not apply.
func checkWebsite(document []byte) error {
	var config s3response.WebsiteConfiguration
	if xml.Unmarshal(document, &config) != nil {
		return s3err.GetAPIError(s3err.ErrMalformedXML)
	}
	var text string
	switch {
	case config.RedirectAllRequestsTo != nil:
		text = "RedirectAllRequestsTo is not supported. Upload a file _redirects with the line " +
			"/* https://HOST/:splat 301!"
	case len(config.RoutingRules) > 0:
		text = "RoutingRules are not supported. Upload a file _redirects with lines such as " +
			"/old/* /new/:splat 301"
	case config.IndexDocument != nil && config.IndexDocument.Suffix != "index.html":
		text = "The index document must be index.html. Rename the objects, or upload a file " +
			"_redirects with lines such as / /home.html 200"
	default:
		return schema{"": "IndexDocument ErrorDocument RoutingRules", "IndexDocument": "Suffix",
			"ErrorDocument": "Key"}.check(document)
	}
	return refusal(http.StatusNotImplemented, "NotImplemented", "%s", text)
}
