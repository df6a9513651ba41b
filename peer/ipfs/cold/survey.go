package cold

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/folder"
)

// StoreInfo describes a store in a place.
type StoreInfo struct {
	ID        string
	Owner               // empty if the marker is missing or damaged
	Packs     int       // their number
	Bytes     int64     // of all objects
	LastToken time.Time // when a disk last used the store; zero: unknown
}

// Stores lists all stores in the place, by their IDs. That takes a request for each 500 packs.
func (p *Place) Stores(ctx context.Context) ([]StoreInfo, error) {
	files, err := p.list(ctx, "", false)
	if err != nil {
		return nil, err
	}
	stores := make(map[string]StoreInfo)
	for name, file := range files {
		id, rest, _ := strings.Cut(name, "/")
		dir := path.Dir(rest)
		s := stores[id]
		s.ID = id
		s.Bytes += file.Size
		if dir == packsDir && strings.HasSuffix(rest, packSuffix) {
			s.Packs++
		}
		stores[id] = s
	}
	all := make([]StoreInfo, 0, len(stores))
	for _, id := range slices.Sorted(maps.Keys(stores)) {
		s := stores[id]
		if s.LastToken, err = p.LastToken(ctx, id); err != nil {
			return nil, err
		}
		if s.Owner, err = p.ownerOf(ctx, id); err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// LastToken returns when a disk last used a store; zero: the store has no token. The tokens get a
// listing of their own, because a long one may miss both an old token and its replacement.
func (p *Place) LastToken(ctx context.Context, id string) (last time.Time, _ error) {
	if err := checkID(id); err != nil {
		return last, err
	}
	tokens, err := p.list(ctx, id+"/"+tokenDir, true)
	if err != nil {
		return last, err
	}
	for name := range tokens {
		written, err := p.writtenAt(ctx, name)
		if err != nil {
			return time.Time{}, err
		}
		if written.After(last) {
			last = written
		}
	}
	return last, nil
}

// writtenAt returns the time of a token. In a directory that is the later one of the writer's clock
// and the volume's. A bucket refuses the requests of a peer whose clock is far off.
func (p *Place) writtenAt(ctx context.Context, token string) (time.Time, error) {
	named := timeOf(path.Base(token))
	if !p.IsDirectory() || named.IsZero() {
		return named, nil
	}
	r := request{verb: "look up", name: token, count: &p.counts.Head, timeout: shortTimeout,
		slots: p.others}
	return send(ctx, p, r, func(context.Context, folder.Direct) (time.Time, error) {
		info, err := os.Stat(filepath.Join(p.opts.Place, token))
		switch {
		case errors.Is(err, fs.ErrNotExist): // its disk has just replaced it
			return time.Now().UTC(), nil
		case err != nil:
			return time.Time{}, err
		case info.ModTime().After(named):
			return info.ModTime().UTC(), nil
		}
		return named, nil
	})
}

func checkID(id string) error {
	if !isHex(id, idBytes) {
		return fmt.Errorf("%q is not the ID of a store", id)
	}
	return nil
}

func (p *Place) ownerOf(ctx context.Context, id string) (Owner, error) {
	raw, err := p.readAll(ctx, id+"/"+markerName, 64<<10)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Owner{}, err
	}
	var owner Owner
	if json.Unmarshal(raw, &owner) != nil {
		return Owner{}, nil
	}
	return owner, nil
}

// RemoveStore deletes all objects of a store. The caller has made sure that nobody needs it. The
// marker goes last, so that an interrupted removal leaves a store of a known cluster.
func (p *Place) RemoveStore(ctx context.Context, id string) error {
	if err := checkID(id); err != nil {
		return err
	}
	files, err := p.list(ctx, id, false)
	if err != nil {
		return err
	}
	g, removing := errgroup.WithContext(ctx)
	g.SetLimit(maxOthers / 2)
	for name := range files {
		if name != id+"/"+markerName {
			g.Go(func() error { return p.remove(removing, name) })
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if err := p.remove(ctx, id+"/"+markerName); err != nil || !p.IsDirectory() {
		return err
	}
	for _, dir := range []string{packsDir, listsDir, tokenDir, ""} {
		_ = os.Remove(filepath.Join(p.opts.Place, id, dir)) // it may be absent, or have other files
	}
	return nil
}
