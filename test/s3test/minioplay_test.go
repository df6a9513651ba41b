package s3test

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	formdata "mime/multipart"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/apidiff"
	"github.com/underlay/underlay/test/testkit"
)

// The names of our targets.
const onIPFS, private = "ipfs", "private"

// target is a server with a key.
type target struct {
	name, url string
	key       api.S3Key
}

// The ways to sign a request.
const (
	inHeaders = ""
	byLink    = "link"
	byForm    = "form" // the path is the key, and the headers are the fields
	unsigned  = "anonymous"
)

// probe is a request. In its texts, $B is the bucket of the case, and $U and $V are the latest
// upload and version.
type probe struct {
	line, body  string // the path follows the bucket, unless it begins with two slashes
	headers     []string
	how, region string
}

func call(line string, headers ...string) probe { return probe{line: line, headers: headers} }

func send(line, body string, headers ...string) probe {
	return probe{line: line, body: body, headers: headers}
}

func (p probe) as(how string) probe {
	p.how = how
	return p
}

func (p probe) in(region string) probe {
	p.region = region
	return p
}

func (p probe) label() string {
	return strings.Join(strings.Fields(strings.Join(
		append([]string{p.how, p.region, p.line}, p.headers...), " ")), " ")
}

// play sends the requests of a case, and returns the comparable parts of the responses.
func (tg target) play(t *testing.T, name string, probes []probe) (answers []apidiff.Response) {
	bucket := strings.ToLower(tg.name) + "-" + name
	var upload, version string
	for _, p := range probes {
		fill := strings.NewReplacer("$B", bucket, "$U", upload, "$V", version).Replace
		r := tg.request(t, p, bucket, fill)
		r.Close = true // MinIO closes some connections without notice
		response := must(http.DefaultTransport.RoundTrip(r))(t)
		body := string(must(io.ReadAll(response.Body))(t))
		testkit.Must(t, response.Body.Close())
		leaves := leavesOf(body)
		upload = cmp.Or(leaves["InitiateMultipartUploadResult/UploadId"], upload)
		if response.Request.Method == http.MethodPut {
			version = cmp.Or(response.Header.Get("X-Amz-Version-Id"), version)
		}
		answer := responseOf(response, body, leaves)
		for field, value := range answer {
			answer[field] = strings.ReplaceAll(value, bucket, "$B")
		}
		answers = append(answers, answer)
	}
	return answers
}

func (tg target) request(t *testing.T, p probe, bucket string,
	fill func(string) string) *http.Request {
	method, path, _ := strings.Cut(fill(p.line), " ")
	if p.how == byForm {
		return tg.form(t, p, bucket, path[1:])
	}
	if rest, absolute := strings.CutPrefix(path, "//"); absolute {
		path = "/" + rest
	} else {
		path = "/" + bucket + path
	}
	var headers []string
	for _, header := range p.headers {
		headers = append(headers, fill(header))
	}
	const payload = "UNSIGNED-PAYLOAD"
	body, where := fill(p.body), cmp.Or(p.region, region)
	r := newRequest(t, tg.url, method+" "+path, body, headers...)
	key := aws.Credentials{AccessKeyID: tg.key.ID, SecretAccessKey: tg.key.Secret}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	switch p.how {
	case inHeaders:
		if sum := md5.Sum([]byte(body)); strings.HasPrefix(body, "<") {
			r.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
		}
		r.Header.Set("X-Amz-Content-Sha256", payload)
		testkit.Must(t, signer.SignHTTP(t.Context(), key, r, payload, "s3", where, time.Now()))
	case byLink:
		r.URL.RawQuery += "&X-Amz-Expires=600"
		link, _, err := signer.PresignHTTP(t.Context(), key, r, payload, "s3", where, time.Now())
		testkit.Must(t, err)
		_, r.URL.RawQuery, _ = strings.Cut(link, "?")
	}
	r.Header.Set("Accept-Encoding", "identity")
	return r
}

func (tg target) form(t *testing.T, p probe, bucket, key string) *http.Request {
	fields := make(map[string]string)
	signer := s3.NewPresignClient(user{key: tg.key}.at(tg.url).Client)
	signed := must(signer.PresignPostObject(t.Context(),
		&s3.PutObjectInput{Bucket: &bucket, Key: &key}, func(o *s3.PresignPostOptions) {
			o.ClientOptions = append(o.ClientOptions,
				func(o *s3.Options) { o.Region = cmp.Or(p.region, region) })
			for _, field := range p.headers {
				name, value, _ := strings.Cut(field, ": ")
				fields[name], o.Conditions = value, append(o.Conditions, map[string]string{name: value})
			}
		}))(t)
	var body strings.Builder
	w := formdata.NewWriter(&body)
	for _, values := range []map[string]string{signed.Values, fields} {
		for name, value := range values {
			testkit.Must(t, w.WriteField(name, value))
		}
	}
	fmt.Fprint(must(w.CreateFormFile("file", "name"))(t), p.body)
	testkit.Must(t, w.Close())
	return newRequest(t, tg.url, "POST /"+bucket, body.String(),
		"Content-Type: "+w.FormDataContentType())
}

// leavesOf returns the texts in an XML document by their paths, and its root by the empty path. It
// returns nothing for other content.
func leavesOf(body string) map[string]string {
	leaves := make(map[string]string)
	var path []string
	for in := xml.NewDecoder(strings.NewReader(body)); ; {
		token, err := in.Token()
		if err != nil {
			return leaves
		}
		switch token := token.(type) {
		case xml.StartElement:
			path = append(path, token.Name.Local)
			leaves[""] = path[0]
		case xml.EndElement:
			path = path[:len(path)-1]
		case xml.CharData:
			if at := strings.Join(path, "/"); at != "" {
				leaves[at] = strings.TrimSpace(leaves[at] + " " + string(token))
			}
		}
	}
}

// responseOf returns the status and the code of a refusal. Of a success it also returns the headers
// that describe objects, and the body. Times and IDs count only as present.
func responseOf(response *http.Response, body string, leaves map[string]string) apidiff.Response {
	if response.StatusCode >= 400 {
		return apidiff.Response{"status": fmt.Sprint(response.StatusCode, " ", leaves["Error/Code"])}
	}
	answer := apidiff.Response{"status": fmt.Sprint(response.StatusCode)}
	describes := regexp.MustCompile(`^(Accept-Ranges|Access-Control-Allow-Origin|Cache-Control|Etag|` +
		`Content-(Disposition|Encoding|Language|Range|Type)|Expires|Last-Modified|X-Amz-.*)$`)
	of := response.Request
	isObject := strings.Count(of.URL.Path, "/") > 1 && leaves[""] == "" &&
		response.StatusCode != http.StatusNotModified &&
		slices.Contains([]string{http.MethodGet, http.MethodHead}, of.Method)
	for name, values := range response.Header {
		ofContent := name == "Content-Type" || name == "Accept-Ranges"
		if describes.MatchString(name) && (isObject || !ofContent) {
			answer["header "+name] = strings.Join(values, ",")
		}
	}
	delete(answer, "header X-Amz-Id-2")
	delete(answer, "header X-Amz-Request-Id")
	if leaves[""] == "" {
		answer[apidiff.Body] = strings.TrimSpace(body)
	}
	for path, text := range leaves {
		answer["xml "+cmp.Or(path, "root")] = text
	}
	varies := regexp.MustCompile(`(Modified|Initiated|CreationDate|Id|ID|IdMarker|DisplayName|Token|` +
		`Result/Location)$`)
	for field := range answer {
		if varies.MatchString(field) {
			answer[field] = "(present)"
		}
	}
	return answer
}
