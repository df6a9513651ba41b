package s3

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/versity/versitygw/s3err"
)

// schema lists the children of the XML elements that have some. The root has the empty name. A
// child whose name ends with * may repeat.
type schema map[string]string

// openElement is an element whose end has not been read yet.
type openElement struct {
	name     string
	children []string // from the schema
	seen     map[string]bool
}

// check refuses everything that package xml would skip or overwrite: unknown and repeated elements,
// attributes, text between elements, and anything after the root.
func (s schema) check(document []byte) error {
	in := xml.NewDecoder(bytes.NewReader(bytes.TrimPrefix(document, []byte("\ufeff"))))
	var path []openElement
	for ended := false; ; {
		token, err := in.Token()
		if err == io.EOF && ended {
			return nil
		}
		if err != nil {
			return s3err.GetAPIError(s3err.ErrMalformedXML)
		}
		switch t := token.(type) {
		case xml.StartElement:
			if ended {
				return errXML("The document continues after its end")
			}
			path, err = s.enter(path, t)
			if err != nil {
				return err
			}
		case xml.EndElement:
			path = path[:len(path)-1]
			ended = len(path) == 0
		case xml.CharData:
			if len(bytes.TrimSpace(t)) == 0 {
				continue
			}
			if len(path) == 0 {
				return errXML("The document has text outside its root")
			}
			if parent := path[len(path)-1]; len(parent.children) > 0 {
				return errXML("The element %.64s takes elements, not text", parent.name)
			}
		}
	}
}

// enter checks an element, and adds it to the path of open elements.
func (s schema) enter(path []openElement, e xml.StartElement) ([]openElement, error) {
	name, children := e.Name.Local, s[""]
	for _, a := range e.Attr {
		if a.Name.Space == "" && a.Name.Local != "xmlns" {
			return nil, errUnsupported(fmt.Sprintf("The attribute %.64s", a.Name.Local))
		}
	}
	if len(path) > 0 {
		switch parent := path[len(path)-1]; {
		case slices.Contains(parent.children, name+"*"):
		case !slices.Contains(parent.children, name):
			return nil, errUnsupported(fmt.Sprintf("In %.64s, the element %.64s", parent.name, name))
		case parent.seen[name]:
			return nil, errXML("In %.64s, the element %s appears twice", parent.name, name)
		default:
			parent.seen[name] = true
		}
		children = s[name]
	}
	return append(path, openElement{name, strings.Fields(children), make(map[string]bool)}), nil
}

func errXML(format string, args ...any) error {
	return refusal(http.StatusBadRequest, "MalformedXML", format+".", args...)
}
