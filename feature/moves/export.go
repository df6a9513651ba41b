package moves

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/backup"
)

// listPattern matches export lists. Each selection has its own list, so exports can share a folder.
const listPattern = "pins*.ndjson"

// directSuffix follows the CID in a direct pin's file name.
const directSuffix = ".block.car"

func isList(name string) bool {
	matches, _ := path.Match(listPattern, path.Base(name)) // the pattern is valid
	return matches
}

// isExported reports whether a file has a name that an export could have given it.
func isExported(name string) bool {
	_, err := cid.Decode(strings.TrimSuffix(strings.TrimSuffix(path.Base(name), directSuffix), ".car"))
	return isList(name) || err == nil && pinlist.IsCAR(name)
}

// export writes a CAR file for each root that has no complete file yet, and then the list.
func (r *run) export(ctx context.Context) error {
	to, err := r.openFolder(ctx, r.request.To)
	if err != nil {
		return err
	}
	had, err := to.list(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("list %s: %w", r.request.To, err)
	}
	entries, err := r.selected(ctx)
	if err != nil {
		return err
	}
	entries = slices.DeleteFunc(entries, func(e *pinlist.Entry) bool { // the bucket may be our own
		name, below := strings.CutPrefix(e.Name, strings.TrimSuffix(r.request.To, "/")+"/")
		_, there := had[name]
		return below && there && isBucket(e.Name) && isExported(name)
	})
	whole := listedWhole(ctx, to, had)
	byFile := make(map[string][]*pinlist.Entry)
	for _, e := range entries {
		name := e.Cid + ".car"
		if e.Mode == api.PinModeDirect {
			name = e.Cid + directSuffix
		}
		byFile[name] = append(byFile[name], e)
	}
	if err := r.withWorkers(ctx, func(ctx context.Context) error {
		for name, users := range byFile {
			r.work.Go(func() error { return r.exportFile(ctx, to, name, had[name], whole[name], users) })
			if ctx.Err() != nil {
				break
			}
		}
		return ctx.Err()
	}); err != nil || r.dry {
		return err
	}
	suffix := ""
	if q := r.request; q.Name+q.Label+q.Account != "" {
		suffix = "-" + digest(q.Name, q.Label, q.Account)
	}
	return to.create(ctx, strings.Replace(listPattern, "*", suffix, 1), func(w io.Writer) error {
		for _, e := range entries {
			if err := json.NewEncoder(w).Encode(e); err != nil {
				return err
			}
		}
		return nil
	})
}

// listedWhole returns the files that still have the size that a list records.
func listedWhole(ctx context.Context, in folder, sizes map[string]int64) map[string]bool {
	whole := make(map[string]bool)
	for name := range sizes {
		if isList(name) && path.Dir(name) == "." {
			_ = readExport(ctx, in, name, func(e pinlist.Entry) error { // on error, files are measured
				whole[e.CAR] = whole[e.CAR] || e.CARBytes > 0 && e.CARBytes == sizes[e.CAR]
				return nil
			})
		}
	}
	return whole
}

// counter counts the bytes that it writes.
type counter struct {
	io.Writer
	bytes int64
}

func (c *counter) Write(p []byte) (int, error) {
	c.bytes += int64(len(p))
	return c.Writer.Write(p)
}

// exportFile writes a CAR file, unless the existing one is known to be complete or has the right
// size. If it is complete, the entries get its name.
func (r *run) exportFile(ctx context.Context, to folder, name string, size int64, known bool,
	users []*pinlist.Entry) error {
	c, err := cid.Decode(users[0].Cid)
	pin := pinOf(c, *users[0])
	write := func(w io.Writer) error {
		file := &counter{Writer: w}
		defer func() { size = file.bytes }()
		return r.writeCAR(ctx, file, pin, r.copied)
	}
	if err == nil && !known && size > 0 {
		wanted := &counter{Writer: io.Discard}
		err = r.writeCAR(ctx, wanted, pin, func(int) {})
		known = wanted.bytes == size
		for i := 0; err != nil && i < len(users); i++ {
			users[i].CAR = name // the file may be the only complete copy
		}
	}
	switch {
	case err != nil || known:
	case r.dry:
		err = write(io.Discard)
	default:
		err = to.create(ctx, name, write)
	}
	if lacks, ok := errors.AsType[missing](err); ok {
		return r.report(ctx, users[0].Cid, users[0].Name, lacks)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	for _, e := range users {
		if e.CAR, e.CARBytes = name, size; e.Published != nil {
			r.count(&r.now.Names, known)
		} else {
			r.count(&r.now.Pins, known)
		}
	}
	return nil
}

// writeCAR writes a pin as a CAR. Blocks fetched from other members are only cached here.
func (r *run) writeCAR(ctx context.Context, w io.Writer, pin api.Pin, copied func(int)) error {
	if r.dry && r.checkComplete(ctx, pin) != nil { // a dry run does not search the network
		s, err := r.o.Pinset.Summaries(ctx, []api.Cid{pin.Cid})
		if err == nil && s[0].Wanted() > 0 && s[0].Held() == 0 {
			return missing{errUnheld}
		}
	}
	out, err := storage.NewWritable(w, []cid.Cid{pin.Cid.Cid}, car.WriteAsCarV1(true),
		car.UseWholeCIDs(true))
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(blocks.ForVisitor(ctx))
	defer end()
	session := blockservice.NewSession(ctx, r.o.Node.Blocks)
	return walk(ctx, pin, func(c cid.Cid) ([]cid.Cid, error) {
		limited, cancel := context.WithTimeout(ctx, r.patience)
		defer cancel()
		b, err := session.GetBlock(limited, c)
		if err != nil {
			return nil, missing{fmt.Errorf("no peer has sent block %s: %w", c, err)}
		}
		links, err := ipfs.DecodeLinks(b)
		if err != nil && pin.MaxDepth != 0 {
			return nil, missing{fmt.Errorf("decode block %s: %w", c, err)}
		}
		copied(len(b.RawData()))
		return links, out.Put(ctx, c.KeyString(), b.RawData())
	})
}

// selected returns the pins, names and files that the request selects.
func (r *run) selected(ctx context.Context) (entries []*pinlist.Entry, err error) {
	q := r.request
	var unknown error // a removed account may still have pins under its ID
	if !r.selects("") && r.o.Account != nil {
		var owner consensus.Owner
		if owner, unknown = r.o.Account(ctx, r.o.State, q.Account); unknown == nil {
			r.request.Account = cmp.Or(owner.Name, consensus.ByCluster)
		}
	}
	if q.Label == "" || q.Name != "" || strings.Contains(q.Label, "=") {
		if entries, err = r.selectedPins(ctx); err != nil {
			return nil, err
		}
	}
	names, err := r.o.Sites.List(ctx)
	if err != nil {
		return nil, err
	}
	var left []string
	for _, n := range names {
		switch v := n.Current(); {
		case q.Name+q.Label != "" && q.Label != n.Label, !r.selects(n.Account):
		case n.Plain || n.Gone != nil || v.Cid == "":
			left = append(left, n.Label)
		default:
			entries = append(entries, &pinlist.Entry{Cid: v.Cid, PinOptions: api.PinOptions{Name: n.Label},
				Published: &pinlist.Published{Label: n.Label, Title: n.Title, File: v.File}})
		}
	}
	if len(left) > 0 {
		r.note("names that are down, plain IPNS names or without a current version are left out (%d): %s",
			len(left), strings.Join(left, ", "))
	}
	if q.Name+q.Label == "" {
		entries, err = r.withFiles(ctx, entries)
	}
	if err == nil && len(entries) == 0 && q.Name+q.Label+q.Account != "" {
		err = cmp.Or(unknown, errors.New("no pin or published name matches the selection"))
	}
	return entries, err
}

// withFiles adds the files of the selected tenant, or those of the cluster, unless they are empty.
func (r *run) withFiles(ctx context.Context, entries []*pinlist.Entry) ([]*pinlist.Entry, error) {
	if !r.selects("") {
		ctx = consensus.WithOwner(ctx,
			consensus.Owner{Name: r.request.Account, Confined: true, Apart: true})
	}
	tree, release, err := r.o.Files.Read(ctx, false)
	if err != nil {
		return nil, err
	}
	defer release()
	root, err := tree.GetDirectory().GetNode()
	if err != nil || len(root.Links()) == 0 {
		return entries, err
	}
	return append(entries,
		&pinlist.Entry{Cid: root.Cid().String(), PinOptions: api.PinOptions{Name: "files"}}), nil
}

func (r *run) selects(account string) bool {
	return r.request.Account == "" || r.request.Account == cmp.Or(account, consensus.ByCluster)
}

// selectedPins returns an entry for each selected object and claim. It skips the claims of
// published names, and those of buckets on the content of a current object.
func (r *run) selectedPins(ctx context.Context) (entries []*pinlist.Entry, err error) {
	key, value, labelled := strings.Cut(r.request.Label, "=")
	current := make(map[string]bool)
	add := func(account string, e pinlist.Entry) {
		if r.selects(account) && strings.HasPrefix(e.Name, r.request.Name) &&
			(!labelled || e.Metadata[key] == value) {
			entries = append(entries, &e)
		}
	}
	if err := r.o.Buckets.EachObject(ctx, func(account, c string, as api.PinOptions) {
		current[c] = true
		add(account, pinlist.Entry{Cid: c, PinOptions: as})
	}); err != nil {
		return nil, err
	}
	if len(entries) > 0 {
		r.note("the settings of buckets and the locks of objects are left out; a backup has them")
	}
	err = r.o.Pinset.EachSaved(ctx, func(saved backup.Pin) error {
		if saved.Type != api.DataType && saved.Type != api.MetaType {
			return nil
		}
		for _, claim := range saved.Claims {
			if strings.HasPrefix(claim.Owner, consensus.ForName) ||
				strings.HasPrefix(claim.Owner, consensus.ForBucket) && current[saved.Cid.String()] {
				continue
			}
			pin := cmp.Or(claim.Pin, &saved.Pin)
			if saved.Type == api.MetaType {
				pin.Mode = api.PinModeRecursive
			}
			add(consensus.AccountOf(pinset.Claim{Owner: claim.Owner, Account: claim.Account}),
				pinlist.Entry{Cid: saved.Cid.String(), Timestamp: pin.Timestamp, PinOptions: api.PinOptions{
					Name: pin.Name, Mode: pin.Mode, Metadata: pin.Metadata, ExpireAt: pin.ExpireAt}})
		}
		return nil
	})
	return entries, err
}
