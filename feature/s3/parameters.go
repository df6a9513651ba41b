package s3

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"golang.org/x/net/http/httpguts"

	"github.com/underlay/underlay/feature/accounts"
)

// Clients send x-amz-* values as headers, as parameters of the URL, or as fields of a form. This
// file turns the other two into headers before versitygw routes the request. versitygw and the
// rest of this package read only headers.

const (
	amzPrefix       = "X-Amz-"
	payloadHeader   = "X-Amz-Content-Sha256"
	unsignedPayload = "UNSIGNED-PAYLOAD"
	// signatureParts are the x-amz-* values that make up a signature.
	signatureParts = " Algorithm Credential Date Expires Security-Token Signature Signedheaders "
)

// isAmz reports whether a name begins with x-amz-, in any case.
func isAmz(name string) bool {
	return len(name) >= len(amzPrefix) && strings.EqualFold(name[:len(amzPrefix)], amzPrefix)
}

// amzName returns the header for a parameter or field, or "" if it does not begin with x-amz-.
func amzName(name string) (header string, signs bool) {
	if !isAmz(name) {
		return "", false
	}
	header = http.CanonicalHeaderKey(name)
	return header, strings.Contains(signatureParts, " "+header[len(amzPrefix):]+" ")
}

// addOnce sets a header, and refuses a second, different value.
func addOnce(header http.Header, name, value string) s3err.S3Error {
	if known := header[name]; known != nil && !slices.Equal(known, []string{value}) {
		return refusal(http.StatusBadRequest, "InvalidArgument",
			"The request has different values for %.64s.", strings.ToLower(name))
	}
	header[name] = []string{value}
	return nil
}

// splitQuery returns the x-amz-* parameters as headers, and the others without those of the
// signature. It uses versitygw's view of the query, because that is the signed one.
func (c *call) splitQuery() (amz http.Header, rest url.Values, _ s3err.S3Error) {
	amz, rest = make(http.Header), make(url.Values)
	for name, value := range c.fast.QueryArgs().All() {
		switch header, signs := amzName(string(name)); {
		case header == "":
			rest.Add(string(name), string(value))
		case signs, header == payloadHeader && string(value) == unsignedPayload:
		case !httpguts.ValidHeaderFieldName(header) || !httpguts.ValidHeaderFieldValue(string(value)):
			return nil, nil, refusal(http.StatusBadRequest, "InvalidArgument",
				"The parameter %.64q has a character that a header cannot have.", name)
		default:
			if err := addOnce(amz, header, strings.TrimSpace(string(value))); err != nil {
				return nil, nil, err
			}
		}
	}
	dropPlaceholder(amz)
	return amz, rest, nil
}

// dropPlaceholder removes the checksum that an SDK adds to a link by itself. It does not know the
// content, so it names an algorithm, and computes nothing or the checksum of empty content. S3
// accepts any content with such a link.
func dropPlaceholder(amz http.Header) {
	const chosen = "X-Amz-Sdk-Checksum-Algorithm"
	algorithm := amz.Get(chosen)
	amz.Del(chosen)
	empty, err := utils.NewHashReader(http.NoBody, "", hashType(algorithm))
	if name := "X-Amz-Checksum-" + algorithm; err == nil && amz.Get(name) == empty.Sum() {
		amz.Del(name)
	}
}

// unpackQuery moves the x-amz-* parameters to the headers. It verifies a signature first, and
// signs the result again.
func (c *call) unpackQuery() s3err.S3Error {
	if c.r.URL.RawQuery == "" {
		return nil
	}
	amz, rest, err := c.splitQuery()
	if err != nil || len(amz) == 0 {
		return err
	}
	if err := c.verifySignature(); err != nil {
		return err
	}
	r, signer := c.r.Clone(c.ctx), c.account()
	for name := range amz {
		if err := addOnce(r.Header, name, amz[name][0]); err != nil {
			return err
		}
	}
	r.URL.RawQuery = rest.Encode()
	if signer.SessionToken == "" {
		r.RequestURI = r.URL.RequestURI()
		c.r = r
	} else if err := c.signV4(r, accounts.S3Key{ID: signer.SessionToken,
		Secret: signer.Secret}); err != nil {
		return err
	}
	c.fast.ResetUserValues()
	return c.convertHead()
}

// verifySignature checks a version 4 signature in the URL or the headers, if there is one. It reads
// no content, and leaves c.fast unfit for routing.
func (c *call) verifySignature() s3err.S3Error {
	if strings.HasPrefix(c.r.Header.Get(payloadHeader), "STREAMING-AWS4") {
		return errUnsupported("An x-amz-* parameter in the URL of an upload with signed chunks")
	}
	if c.r.Header.Get("Content-Length") == "" {
		c.fast.Request.Header.Set("Content-Length", "0")
	}
	steps := []fiber.Handler{decodeURL,
		middlewares.VerifyPresignedV4Signature(c.noRoot, c.iam(), c.region, false)}
	if c.r.Header.Get("Authorization") != "" {
		steps = append(steps, middlewares.VerifyV4Signature(c.noRoot, c.iam(), c.region, true, true,
			false))
	}
	err := c.runUnrouted(steps...)
	if err != nil {
		c.fast.ResetUserValues() // versitygw notes the account before it checks the signature
		c.fast.SetUserValue(callKey{}, c)
	}
	return err
}

// unpackFields makes the fields of a form the request's x-amz-* headers. The form's signature does
// not cover other such headers, so they must agree with the fields.
func (c *call) unpackFields(fields map[string]string) s3err.S3Error {
	amz := make(http.Header)
	for name, value := range fields {
		switch name {
		case aclField:
			name = aclHeader
		case "tagging":
			tags, err := utils.ConvertTaggingXMLToQueryString(withTagValues([]byte(value)))
			if err != nil {
				return asS3Error(err)
			}
			name, value = "x-amz-tagging", tags
		case "x-amz-copy-source":
			return errUnsupported("A copy by a form")
		}
		if header, signs := amzName(name); header != "" && !signs && header != payloadHeader {
			if err := addOnce(amz, header, value); err != nil {
				return err
			}
		}
	}
	harmless := []string{"", payloadHeader, "X-Amz-Expected-Bucket-Owner", "X-Amz-User-Agent"}
	for name, values := range c.r.Header {
		header, signs := amzName(name)
		if !signs && !slices.Contains(harmless, header) && !slices.Equal(values, amz[header]) {
			return refusal(http.StatusBadRequest, "InvalidArgument",
				"Send %.64s as a field of the form, not as a header.", strings.ToLower(name))
		}
	}
	c.r = c.r.Clone(c.ctx)
	for name, values := range amz {
		c.r.Header[name] = values
		c.fast.Request.Header.Set(name, values[0])
	}
	return nil
}
