package folder

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	wire "github.com/underlay/underlay/api"

	"github.com/underlay/underlay/internal/webget"
)

const text = "the content of the only object"

// A quirk answers some requests wrongly. first is true for the first request with each method.
type quirk func(w http.ResponseWriter, r *http.Request, first bool) (answered bool)

func refuse(w http.ResponseWriter, status int, code string) bool {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>no</Message></Error>", code)
	return true
}

// quirky returns a bucket that requires checksums, as one with Object Lock on AWS does.
func quirky(t *testing.T, q quirk) Folder {
	var puts, gets atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("ETag", `"tag"`)
		switch {
		case r.Method == http.MethodGet:
			if !q(w, r, gets.Add(1) == 1) {
				http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
			}
		case q(w, r, puts.Add(1) == 1):
		case r.Method == http.MethodPost:
			fmt.Fprint(w, "<Result><UploadId>id</UploadId></Result>")
		case r.Header.Get("Content-MD5")+r.Header.Get("X-Amz-Checksum-Crc32") == "":
			refuse(w, http.StatusBadRequest, "InvalidRequest")
		}
	}))
	t.Cleanup(server.Close)
	return open(t, "s3://bucket", Options{Client: webget.NewPatientClient(nil, time.Second),
		S3: wire.S3Access{Endpoint: server.URL, Key: "key", Secret: "secret"}})
}

func TestQuirkyServers(t *testing.T) {
	for name, q := range map[string]quirk{
		"busy": func(w http.ResponseWriter, _ *http.Request, first bool) bool {
			return first && refuse(w, http.StatusServiceUnavailable, "SlowDown")
		},
		"another region": func(w http.ResponseWriter, r *http.Request, _ bool) bool {
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-3")
			return !strings.Contains(r.Header.Get("Authorization"), "/eu-west-3/") &&
				refuse(w, http.StatusMovedPermanently, "PermanentRedirect")
		},
		"no CRC32": func(w http.ResponseWriter, r *http.Request, _ bool) bool {
			return r.Header.Get("X-Amz-Checksum-Crc32") != "" &&
				refuse(w, http.StatusNotImplemented, "NotImplemented")
		},
		"breaks off": func(w http.ResponseWriter, r *http.Request, first bool) bool {
			if first && r.Method == http.MethodGet {
				w.Header().Set("Content-Length", fmt.Sprint(len(text)))
				fmt.Fprint(w, text[:5])
			}
			return first && r.Method == http.MethodGet
		},
		"stalls": func(_ http.ResponseWriter, r *http.Request, first bool) bool {
			if first && r.Method == http.MethodGet {
				<-r.Context().Done()
			}
			return false
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := quirky(t, q)
			must(t, f.Put(t.Context(), "file", []byte(text)))
			must(t, f.Create(t.Context(), "large", func(w io.Writer) error {
				_, err := w.Write(make([]byte, partBytes+1))
				return err
			}))
			wantContent(t, f, "file", []byte(text))
			p := make([]byte, len(text))
			_, err := quirky(t, q).ReadAt(t.Context(), "file", p, 0)
			if err != nil || !bytes.Equal(p, []byte(text)) {
				t.Errorf("the range is %q, %v", p, err)
			}
		})
	}
}

func TestUnknownRegion(t *testing.T) {
	f := quirky(t, func(w http.ResponseWriter, _ *http.Request, _ bool) bool {
		return refuse(w, http.StatusBadRequest, "AuthorizationHeaderMalformed")
	})
	if _, err := f.List(t.Context(), ""); !strings.Contains(fmt.Sprint(err), "set its region") {
		t.Errorf("the error names no remedy: %v", err)
	}
}
