package moves

import (
	"context"
	"errors"
	"fmt"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipns"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
	"github.com/underlay/underlay/peer/pins"
)

// adoptRepo serves the blocks of a kubo repository in place, and imports its pins, keys, files and
// settings. With --release it imports none of these, because that would bring back pins that were
// removed since the adoption.
func (r *run) adoptRepo(ctx context.Context) (err error) {
	tier, dir := r.o.Local.Adopted(), r.request.From
	if tier == nil {
		return errors.New("a peer with an ipfs.Datastore.Spec of its own cannot adopt a repository")
	}
	var adopted bool
	r.repo, adopted = tier.Repo(dir)
	if adopted && !kuborepo.Is(dir) && !r.request.Lost {
		return fmt.Errorf("the repository %s is missing, and nothing was copied; put it back, or give "+
			"up its blocks with --release --lost", dir)
	}
	if r.request.Release && (!adopted || !kuborepo.Is(dir)) {
		return r.release(ctx, adopted)
	}
	if r.repo == nil {
		r.repo, err = kuborepo.Open(dir)
		if err != nil {
			return err
		}
		if err := r.serveRepo(); err != nil {
			return errors.Join(err, r.repo.Close())
		}
		// A dry run closes the repository itself. In a real run the block store owns and closes it.
		if r.dry {
			defer r.repo.Close()
		}
	}
	if r.request.Release {
		return r.release(ctx, true)
	}
	if !r.dry {
		r.update(func(m *move) { m.Identity = r.repo.Identity.PeerID })
	}
	if r.request.BlocksOnly {
		r.note("the pins, keys and files stay behind until you adopt it without --blocks-only")
	} else if err := r.readRepo(ctx); err != nil {
		return err
	}
	r.note("the blocks stay in %s; keep it until you have released it", dir)
	return r.awaitHolders(ctx)
}

// serveRepo makes this peer's block store serve the repository's blocks in place. A dry run only
// checks that this is possible.
func (r *run) serveRepo() error {
	if r.repo.Private() && r.o.Public {
		return errors.New("the repository has a swarm.key, and this cluster would give its " +
			"content to the public network; set public_network to false, or move the key away")
	}
	lists, err := r.repo.Denylists()
	if err != nil {
		return fmt.Errorf("look for the repository's denylists: %w", err)
	}
	if lists != "" {
		return fmt.Errorf("the gateway would serve content that the lists in %s deny; copy them to "+
			"gateway.denylist_dir on each peer, and move that folder away", lists)
	}
	// Opening the repository's state fails while kubo is running. Find that out before any change.
	if !r.request.BlocksOnly && !r.request.Release {
		state, err := r.repo.State()
		if err != nil {
			return err
		}
		defer state.Close()
	}
	if r.dry {
		return nil
	}
	return r.o.Local.Adopted().Add(r.repo)
}

// readRepo imports the pins, keys, files and settings of a kubo repository. The settings come last,
// because they may include a policy that backs up the files.
func (r *run) readRepo(ctx context.Context) error {
	state, err := r.repo.State()
	if err != nil {
		return err
	}
	defer state.Close()
	if err := r.findOversized(ctx); err != nil {
		return err
	}
	for _, step := range []func(context.Context, *kuborepo.State) error{
		r.adoptPins, r.adoptKeys, r.adoptFiles, r.adoptSettings,
	} {
		if err := step(ctx, state); err != nil {
			return err
		}
	}
	external, err := state.External(ctx)
	if err != nil || external == 0 {
		return err
	}
	return r.report(ctx, fmt.Sprintf("%d blocks", external), "",
		errors.New("\"ipfs add --nocopy\" has left them outside; add their files again"))
}

// findOversized sets r.oversized if the repository has a block above the size limit. If it has
// none, checkSizes can skip its much slower walk of each pin.
func (r *run) findOversized(ctx context.Context) error {
	err := r.repo.Each(ctx, func(hash multihash.Multihash) error {
		// An unreadable block is skipped here. A pin that needs it is later reported as incomplete.
		size, _ := r.repo.Size(hash)
		return blocks.CheckSize(cid.Undef, size)
	})
	r.oversized = isTooLarge(err)
	if err != nil && !r.oversized {
		return fmt.Errorf("list the blocks of %s: %w", r.repo.Dir, err)
	}
	return nil
}

// checkSizes refuses content of the repository that has a block that is too large.
func (r *run) checkSizes(ctx context.Context, pin clusterapi.Pin) error {
	if !r.oversized {
		return nil
	}
	return r.walk(ctx, pin, func(c cid.Cid) ([]cid.Cid, error) {
		links, err := r.links(ctx, c)
		// Errors other than an oversized block are ignored, because the pin's holders report them later.
		if !isTooLarge(err) {
			return links, nil
		}
		return nil, err
	})
}

func (r *run) adoptPins(ctx context.Context, state *kuborepo.State) error {
	return r.pinAll(ctx, func(ctx context.Context) error {
		return state.Pins(ctx, func(p pinner.Pinned, damage error) error {
			if damage != nil {
				return r.report(ctx, "a damaged pin", p.Name, damage)
			}
			options := clusterapi.PinOptions{Name: strings.ToValidUTF8(p.Name, "\uFFFD")}
			if p.Mode == pinner.Direct {
				options.Mode = clusterapi.PinModeDirect
			}
			pin := clusterapi.PinWithOpts(clusterapi.NewCid(p.Key), options)
			if err := r.checkSizes(ctx, pin); err != nil {
				return r.report(ctx, pin.Cid.String(), pin.Name, err)
			}
			return r.pinLocal(ctx, pins.Write{}, pin)
		})
	})
}

// adoptKeys imports the repository's keys and their IPNS names. The old node's identity becomes an
// ordinary IPNS key.
func (r *run) adoptKeys(ctx context.Context, state *kuborepo.State) error {
	all, keystoreErr := state.Keys() // even with an error, Keys returns the readable keys
	for _, k := range all {
		err := r.adoptKey(ctx, state, k)
		if err := r.report(ctx, "key "+k.Name, "", err); err != nil {
			return err
		}
	}
	return r.report(ctx, "the keystore", "", keystoreErr)
}

func (r *run) adoptKey(ctx context.Context, state *kuborepo.State, k kuborepo.Key) error {
	if k.Err != nil {
		return k.Err
	}
	id, err := peer.IDFromPrivateKey(k.Key)
	if err != nil {
		return err
	}
	var called string
	var known bool
	err = r.retry(ctx, func() (err error) {
		called, known, err = r.o.Keys.Adopt(withAdoptAudit(ctx, "the key "+k.Name), k.Name, k.Key, r.dry)
		return err
	})
	if err != nil {
		return err
	}
	r.count(&r.record.Keys, known)
	if called != k.Name {
		r.note("the key %s is called %s here, because its name is taken", k.Name, called)
		r.warn("an application that publishes with the key %s gets ANOTHER IPNS NAME here, and no "+
			"longer updates /ipns/%s. To keep that name, let it publish with the key %s, or adopt into "+
			"a new cluster before you start the application", k.Name, ipns.NameFromPeer(id), called)
	}
	record, err := state.Record(ctx, id)
	if err != nil || record == nil {
		return err
	}
	err = r.retry(ctx, func() (err error) {
		ctx := withAdoptAudit(ctx, "the name of the key "+called)
		known, err = r.o.IPNS.Adopt(ctx, ipns.NameFromPeer(id), k.Key, record, r.dry)
		return err
	})
	if err != nil {
		return fmt.Errorf("publish its name: %w", err)
	}
	r.count(&r.record.Names, known)
	return nil
}
