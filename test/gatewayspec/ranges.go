package gatewayspec

import (
	"bytes"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
)

// rangeRules are HTTP's rules for ranges.
func (f *Fixture) rangeRules() []Rule {
	path, content := ipfs(f.large.Cid()), f.largeBytes
	etag := quoted(f.large.Cid().String())
	return []Rule{
		{"a file supports ranges", get(path), []expect{header("Accept-Ranges", "bytes")}},
		{"from one byte to another", get(path).with("Range: bytes=990-1010"), []expect{
			status(206), body(content[990:1011]), header("Content-Range", "bytes 990-1010/2500"),
			header("Content-Length", "21"), header("Etag", etag), immutable,
		}},
		{"from a byte on", get(path).with("Range: bytes=2000-"),
			[]expect{status(206), body(content[2000:]), header("Content-Range", "bytes 2000-2499/2500")}},
		{"the last bytes", get(path).with("Range: bytes=-10"), []expect{status(206), body(content[2490:]),
			header("Content-Range", "bytes 2490-2499/2500")}},
		{"from a byte to after the end", get(path).with("Range: bytes=2490-9999"),
			[]expect{status(206), body(content[2490:]), header("Content-Range", "bytes 2490-2499/2500")}},
		{"from after the end", get(path).with("Range: bytes=2500-"),
			[]expect{status(416), header("Content-Range", "bytes */2500")}},
		{"HEAD ignores a range", head(path).with("Range: bytes=0-9"),
			[]expect{status(200), text(""), header("Content-Length", "2500"), header("Content-Range", "")}},
		{"If-Range with this Etag", get(path).with("Range: bytes=0-9", "If-Range: "+etag),
			[]expect{status(206), body(content[:10])}},
		{"If-Range with another Etag gets the whole file", get(path).with("Range: bytes=0-9",
			`If-Range: "other"`),
			[]expect{status(200), body(content)}},
		{"in the middle, If-Range with another Etag", get(path).with("Range: bytes=990-1010",
			`If-Range: "other"`), []expect{status(200), body(content)}},
		{"in the middle, If-Range with this Etag", get(path).with("Range: bytes=990-1010",
			"If-Range: "+etag),
			[]expect{status(206), body(content[990:1011])}},
		{"the last bytes, If-Range with another Etag", get(path).with("Range: bytes=-10",
			`If-Range: "other"`),
			[]expect{status(200), body(content)}},
		{"another unit gets the whole file", get(path).with("Range: lines=1-2"),
			[]expect{status(200), body(content)}},
		{"the last 0 bytes", get(path).with("Range: bytes=-0"),
			[]expect{status(416), header("Content-Range", "bytes */2500")}},
		{"more last bytes than the file has", get(path).with("Range: bytes=-9999"),
			[]expect{status(206), body(content)}},
		{"If-None-Match with this Etag", get(path).with("Range: bytes=0-9", "If-None-Match: "+etag),
			[]expect{status(304)}},
		{"several", get(path).with("Range: bytes=0-9,990-1010,-5"), []expect{
			status(206), parts("2500", content, [2]int{0, 10}, [2]int{990, 1011}, [2]int{2495, 2500}),
			header("Etag", etag), immutable,
		}},
		{"several, one of them within the file", get(path).with("Range: bytes=9000-,0-9"),
			[]expect{status(206), body(content[:10]), header("Content-Range", "bytes 0-9/2500")}},
		{"several, none of them within the file", get(path).with("Range: bytes=9000-,9500-"),
			[]expect{status(416), header("Content-Range", "bytes */2500")}},
		{"several that are longer than the file get the whole file", get(path).with("Range: bytes=0-,1-"),
			[]expect{status(200), body(content)}},
		{"several, If-None-Match with this Etag", get(path).with("Range: bytes=0-9,20-29",
			"If-None-Match: "+etag), []expect{status(304)}},
		{"of a block", get(path + "?format=raw").with("Range: bytes=0-3"),
			[]expect{status(206), body(f.large.RawData()[:4])}},
		{"several of a block", get(path + "?format=raw").with("Range: bytes=0-3,6-7"), []expect{
			status(206), parts(fmt.Sprint(len(f.large.RawData())), f.large.RawData(), [2]int{0, 4},
				[2]int{6, 8}),
		}},
		{"before a missing block", get(ipfs(f.gap.Cid())).with("Range: bytes=0-4999"),
			[]expect{status(206), body(f.gapBytes[:5000])}},
		{"after a missing block", get(ipfs(f.gap.Cid())).with("Range: bytes=10000-"),
			[]expect{status(206), body(f.gapBytes[10000:])}},
		{"on both sides of a missing block",
			get(ipfs(f.gap.Cid())).with("Range: bytes=0-9,14990-14999"), []expect{
				status(206), parts("15000", f.gapBytes, [2]int{0, 10}, [2]int{14990, 15000}),
			}},
	}
}

// parts expects a multipart body with these parts of the content, each with its first byte and the
// byte after its last. Content-Length must be right.
func parts(size string, content []byte, want ...[2]int) expect {
	return func(a *response) error {
		kind, params, err := mime.ParseMediaType(a.Header.Get("Content-Type"))
		if err != nil || kind != "multipart/byteranges" {
			return fmt.Errorf("got Content-Type %q, want multipart/byteranges: %v",
				a.Header.Get("Content-Type"), err)
		}
		if a.ContentLength != int64(len(a.body)) {
			return fmt.Errorf("got Content-Length %d for a body of %d bytes", a.ContentLength, len(a.body))
		}
		r := multipart.NewReader(bytes.NewReader(a.body), params["boundary"])
		for _, w := range want {
			part, err := r.NextPart()
			if err != nil {
				return err
			}
			got, err := io.ReadAll(part)
			if err != nil {
				return err
			}
			at := fmt.Sprintf("bytes %d-%d/%s", w[0], w[1]-1, size)
			if part.Header.Get("Content-Range") != at || !bytes.Equal(got, content[w[0]:w[1]]) {
				return fmt.Errorf("got a part %q with %d bytes, want %s", part.Header.Get("Content-Range"),
					len(got), at)
			}
		}
		if _, err := r.NextPart(); err != io.EOF {
			return fmt.Errorf("read after the last part: got %v, want the end of the body", err)
		}
		return nil
	}
}
