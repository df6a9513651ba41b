package content

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/xml"
	"errors"
	"io"
	gopath "path"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/gabriel-vasile/mimetype"

	"github.com/underlay/underlay/gateway/hot"
)

const (
	// A file's type is sniffed from its first block, within these bounds in bytes.
	minSniffed, maxSniffed = 512, 64 << 10
	// sniffTimeout is how long a range request waits for the beginning of the file.
	sniffTimeout = time.Second
)

//go:embed types.txt
var typesFile string

// types returns the media type for each file extension in lower case.
var types = sync.OnceValue(func() map[string]string {
	table := make(map[string]string)
	for line := range strings.Lines(typesFile) {
		if extensions, kind, ok := strings.Cut(strings.TrimSpace(line), " = "); ok {
			for extension := range strings.FieldsSeq(extensions) {
				table["."+extension] = kind
			}
		}
	}
	return table
})

// typeByName returns the media type for a file's name, or "" if the extension is unknown.
func typeByName(name string) string {
	if file, query, _ := strings.Cut(name, "?"); strings.Contains(query, "=") {
		name = file // copies of websites have names such as style.css?v=1
	}
	return types()[strings.ToLower(gopath.Ext(name))]
}

// isPassive reports whether browsers run nothing from a file of this type.
func isPassive(kind string) bool {
	return !runsScripts(kind) && kind != "text/css" && kind != "text/javascript" &&
		kind != "application/wasm"
}

// isText reports whether a type needs a charset. A page declares its own.
func isText(kind string) bool { return strings.HasPrefix(kind, "text/") && kind != "text/html" }

// typeOf returns the type of a file from its name or, failing that, its first bytes. It is
// uncertain if a range is requested and those bytes do not arrive soon.
func (cr *contentRequest) typeOf(p resolvedPath,
	name string) (kind string, certain bool, err error) {
	if p.Kind == hot.Symlink {
		return "inode/symlink", true, nil
	}
	kind = typeByName(name)
	if kind != "" && !isText(kind) {
		return kind, true, nil
	}
	ctx := cr.ctx
	parts, _ := parseRanges(cr.r.Header.Get("Range"), p.Size)
	optional := len(parts) > 0 && parts[0].first > 0
	if optional {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, sniffTimeout)
		defer cancel()
	}
	var start []byte
	err = cr.o.Cache.Read(ctx, hot.Part{Root: p.cid(), Size: p.Size, Length: min(p.Size, maxSniffed)},
		func(piece []byte) error {
			start = append(start, piece...)
			if len(start) >= minSniffed {
				return io.EOF
			}
			return nil
		})
	switch {
	case err == nil, errors.Is(err, io.EOF) && len(start) >= minSniffed:
		return detect(kind, start, int64(len(start)) < p.Size), true, nil
	case optional:
		return cmp.Or(kind, "application/octet-stream"), false, nil
	}
	return "", false, err
}

// detect completes a type, which may be empty, using the start of the file.
func detect(kind string, start []byte, more bool) string {
	if kind == "" {
		kind, _, _ = strings.Cut(mimetype.Detect(start).String(), ";")
		if strings.HasPrefix(kind, "text/") && isSVG(start) {
			return "image/svg+xml"
		}
	}
	for cut := 0; isText(kind) && (cut == 0 || more && cut < utf8.UTFMax); cut++ {
		if utf8.Valid(start[:len(start)-cut]) { // the last character may be incomplete
			return kind + "; charset=utf-8"
		}
	}
	return kind
}

// isSVG reports whether the first element of a text is an SVG image.
func isSVG(start []byte) bool {
	d := xml.NewDecoder(bytes.NewReader(bytes.TrimPrefix(start, []byte("\ufeff"))))
	d.Strict = false
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	for {
		token, err := d.RawToken()
		if err != nil {
			return false
		}
		switch t := token.(type) {
		case xml.StartElement:
			return t.Name.Local == "svg"
		case xml.Directive:
			if !bytes.HasPrefix(t, []byte("DOCTYPE svg")) {
				return false
			}
		case xml.CharData:
			if len(bytes.TrimSpace(t)) > 0 {
				return false
			}
		}
	}
}
