package pinlist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// lineCounter tracks the current line number.
type lineCounter struct {
	io.Reader
	line int
}

func (c *lineCounter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.line += bytes.Count(p[:n], []byte("\n"))
	return n, err
}

func readArray(in *lineCounter, defaults api.PinOptions, f func(Entry) error) error {
	items := json.NewDecoder(in)
	if _, err := items.Token(); err != nil {
		return fmt.Errorf("read the array: %w", err)
	}
	for number := 1; items.More(); number++ {
		var raw json.RawMessage
		if err := items.Decode(&raw); err != nil {
			rest, _ := io.ReadAll(items.Buffered())
			rest = bytes.TrimLeft(rest, ", \t\r\n")
			if at, problem := syntaxFault(rest); problem != "" {
				return fmt.Errorf("line %d has %s", in.line-bytes.Count(rest[at:], []byte("\n")), problem)
			}
			return fmt.Errorf("read item %d of the array: %w", number, err)
		}
		e := Entry{Number: number, PinOptions: defaults}
		if json.Unmarshal(raw, &e.Cid) != nil {
			e.Err = explain(e.decode(raw), raw)
		}
		if err := f(e); err != nil {
			return err
		}
	}
	_, err := items.Token()
	rest, _ := io.ReadAll(io.LimitReader(io.MultiReader(items.Buffered(), in), 4<<10))
	for line := range strings.Lines(string(rest)) {
		if !isComment(line) {
			err = io.ErrUnexpectedEOF
		}
	}
	if err != nil {
		return errors.New("the list does not end with the bracket of its array")
	}
	return nil
}

// responseStart matches a listing from Pinata, a pinning service, or `ipfs pin ls --enc=json`.
var responseStart = regexp.MustCompile(`^\s*{\s*("count"\s*:\s*\d+\s*,\s*)?"(rows|results|Keys)"`)

// readResponses reads such listings, one page after the other.
func readResponses(in io.Reader, defaults api.PinOptions, f func(Entry) error) error {
	number, total := 0, 0
	for pages := json.NewDecoder(in); pages.More(); {
		var page struct {
			Count         int
			Rows, Results []json.RawMessage
			Keys          map[string]json.RawMessage
		}
		if err := pages.Decode(&page); err != nil {
			return fmt.Errorf("read the JSON after item %d: %w", number, err)
		}
		total = max(total, page.Count)
		keys := slices.Sorted(maps.Keys(page.Keys))
		for i, raw := range slices.Concat(make([]json.RawMessage, len(keys)), page.Rows, page.Results) {
			number++
			e := Entry{Number: number, PinOptions: defaults}
			if i < len(keys) {
				e.Cid, raw = keys[i], page.Keys[keys[i]]
			}
			var kind struct{ Type string }
			if json.Unmarshal(raw, &kind) == nil && kind.Type == "indirect" { // its root is listed
				continue
			}
			e.Err = explain(e.decode(raw), raw)
			if err := f(e); err != nil {
				return err
			}
		}
	}
	if number < total {
		return fmt.Errorf("the list has only %d of %d pins; append its other pages", number, total)
	}
	return nil
}

// link is a CID as a string, or as {"/": CID}.
type link string

func (l *link) UnmarshalJSON(raw []byte) error {
	if raw[0] != '{' {
		return json.Unmarshal(raw, (*string)(l))
	}
	var object map[string]string
	err := json.Unmarshal(raw, &object)
	*l = link(object["/"])
	return err
}

// decode reads an object from IPFS Cluster, the pinning service API, or a provider's listing.
func (e *Entry) decode(raw []byte) error {
	o := struct {
		*Entry
		Cid                  link           `json:"cid"`
		PinHash              link           `json:"ipfs_pin_hash"`
		Mode                 string         `json:"mode"`
		Metadata             map[string]any `json:"metadata"`
		Root, Hash, IpfsHash link
		Meta                 map[string]any
		Type                 any
		Pin                  json.RawMessage
	}{Entry: e}
	e.Origins, e.UserAllocations = slices.Clone(e.Origins), slices.Clone(e.UserAllocations)
	if err := json.Unmarshal(raw, &o); err != nil {
		return err
	}
	e.Cid = string(cmp.Or(o.Cid, o.PinHash, o.IpfsHash, o.Root, o.Hash, link(e.Cid)))
	if e.Cid == "" && o.Pin != nil {
		return e.decode(o.Pin)
	}
	if e.Cid == "" && e.CAR == "" {
		return errors.New("the object has no field cid")
	}
	if o.PinHash != "" { // Pinata
		name, _ := o.Metadata["name"].(string)
		e.Name = cmp.Or(name, e.Name)
		o.Metadata, _ = o.Metadata["keyvalues"].(map[string]any)
	}
	e.AddMetadata(o.Metadata)
	e.AddMetadata(o.Meta)
	e.Shard = o.Type == api.ShardType.String() || o.Type == api.ClusterDAGType.String()
	switch {
	case o.Type == api.MetaType.String(): // the root of shards
		e.Mode = api.PinModeRecursive
	case o.Mode == "recursive", o.Mode == "direct":
		e.Mode = api.PinModeFromString(o.Mode)
	case o.Mode != "":
		return fmt.Errorf("the mode %q is neither recursive nor direct", o.Mode)
	case o.Type == "direct": // kubo
		e.Mode = api.PinModeDirect
	}
	return nil
}

// AddMetadata adds decoded JSON values. Non-string values are stored as JSON.
func (e *Entry) AddMetadata(more map[string]any) {
	if len(more) == 0 {
		return
	}
	e.Metadata = maps.Collect(maps.All(e.Metadata)) // the defaults are shared
	for key, value := range more {
		text, ok := value.(string)
		if !ok {
			raw, _ := json.Marshal(value) // it came from JSON
			text = string(raw)
		}
		e.Metadata[key] = text
	}
}
