package hot

import (
	"context"
	"fmt"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/website"
)

// rulesMemory is the memory for parsed rules, in addition to Options.Memory. It fits the
// largest pair of files, so that no request has to parse one again.
const rulesMemory = 32 << 20

// RulesFile identifies a website's file with rules.
type RulesFile struct {
	File    cid.Cid
	Size    int64
	Name    string // website.RedirectsFile or website.HeadersFile
	Dialect website.Dialect
}

// Rules are a parsed RulesFile. They are immutable.
type Rules struct {
	Redirects *website.Redirects
	Headers   *website.Headers
	Mistakes  []website.Mistake
	weight    uint32
}

// Rules returns the rules in a file, which it parses only once. Concurrent callers share that work.
// Rules are kept even if the cache is off.
func (c *Cache) Rules(ctx context.Context, f RulesFile) (*Rules, error) {
	cached := func() (*Rules, bool) {
		c.Generation()
		return c.rules.get(f)
	}
	return c.rules.getOrLoad(ctx, f, cached, func() (*Rules, error) {
		c.rules.misses.Add(1)
		generation := c.Generation()
		length := min(f.Size, int64(f.Dialect.MaxSize())+1)
		text := make([]byte, 0, length)
		err := c.Read(ctx, Part{Root: f.File, Size: f.Size, Length: length}, func(piece []byte) error {
			text = append(text, piece...)
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", f.Name, err)
		}
		r := parseRules(f, text)
		c.rules.put(f, r, generation, c.o.Generation)
		return r, nil
	})
}

func parseRules(f RulesFile, text []byte) *Rules {
	r := new(Rules)
	var memory int
	if f.Name == website.HeadersFile {
		r.Headers, r.Mistakes = website.ParseHeaders(text)
		memory = r.Headers.Memory()
	} else {
		r.Redirects, r.Mistakes = website.IndexRedirects(text, f.Dialect)
		memory = r.Redirects.Memory()
	}
	r.weight = uint32(len(text) + memory + nodeOverhead*(2+len(r.Mistakes)))
	return r
}
