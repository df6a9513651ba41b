package pinlist

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
)

// This file recognizes the files that people mistake for lists.

// headBytes is how much of a file is read to recognize its kind.
const headBytes = 512

// RefusePacked returns an error if data is the beginning of a spreadsheet or of a compressed file.
// Read calls it; callers need it only if they decode the text first.
func RefusePacked(data []byte) error {
	head := data[:min(len(data), headBytes)]
	if beginsSpreadsheet(head) {
		return errors.New("the file is a spreadsheet; save it as CSV in UTF-8")
	}
	if beginsCompressed(head) {
		return errors.New("the file is compressed; unpack it first, or save a spreadsheet as CSV")
	}
	return nil
}

// beginsSpreadsheet reports whether the first bytes of a file are those of an Excel or OpenDocument
// file.
func beginsSpreadsheet(head []byte) bool {
	parts := []string{"[Content_Types].xml", "_rels/", "docProps/", "xl/", "mimetype"}
	return bytes.HasPrefix(head, []byte("\xd0\xcf\x11\xe0")) || bytes.HasPrefix(head, []byte("PK")) &&
		slices.ContainsFunc(parts, func(p string) bool { return bytes.Contains(head, []byte("\x00"+p)) })
}

// beginsCompressed recognizes gzip, zip, zstd, xz, 7z and bzip2.
func beginsCompressed(head []byte) bool {
	marks := []string{"\x1f\x8b", "PK\x03\x04", "\x28\xb5\x2f\xfd", "\xfd7zXZ", "7z\xbc\xaf"}
	return bytes.HasPrefix(head, []byte("BZh")) && bytes.Contains(head, []byte("1AY&SY")) ||
		slices.ContainsFunc(marks, func(m string) bool { return bytes.HasPrefix(head, []byte(m)) })
}

// htmlStart matches the beginning of a web page.
var htmlStart = regexp.MustCompile(
	`(?is)^(?:\s|<\?xml.*?>|<!--.*?-->)*<(?:!doctype\s+html|html|head|body|meta|title|h1)[\s>]`)

var errWebPage = errors.New("the file is a web page; use the address of the list itself, which " +
	"sites often link as \"Raw\" or \"Download\"")

// readWebPage reads a text that begins with HTML, and returns errWebPage unless it lists content.
// If it does, one invalid entry stands for all markup before the content.
func (l *list) readWebPage(in *scanner) error {
	var markup *Entry
	pass, found := l.f, false
	l.f = func(e Entry) error {
		if !isContent(e.Cid) && e.CAR == "" {
			if markup == nil {
				markup = &Entry{Number: e.Number, Err: errWebPage}
			}
			return nil
		}
		l.f, found = pass, true
		if markup != nil {
			if err := pass(*markup); err != nil {
				return err
			}
		}
		return pass(e)
	}
	err := l.readText(in.in, in.line)
	if !found && (markup != nil || err != nil) {
		return errWebPage
	}
	return err
}
