package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipns"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/kubo/repo/common"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/kuborepo"
)

// adoptRepo serves the blocks of a kubo repository in place, and takes over its state. A release
// imports no state, because that would restore pins that were removed since.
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
		if r.repo, err = kuborepo.Open(dir); err != nil {
			return err
		}
		if owned, err := r.serveRepo(); err != nil {
			return errors.Join(err, r.repo.Close())
		} else if !owned {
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

// serveRepo hands the repository to the store, except in a dry run.
func (r *run) serveRepo() (owned bool, err error) {
	if r.repo.Private() && r.o.Public {
		return false, errors.New("the repository has a swarm.key, and this cluster would give its " +
			"content to the public network; set public_network to false, or move the key away")
	}
	if !r.request.BlocksOnly && !r.request.Release { // change nothing if kubo is still running
		state, err := r.repo.State()
		if err != nil {
			return false, err
		}
		defer state.Close()
	}
	if r.dry {
		return false, nil
	}
	return true, r.o.Local.Adopted().Add(r.repo)
}

// readRepo imports the settings last, because a policy among them may back up the files.
func (r *run) readRepo(ctx context.Context) error {
	state, err := r.repo.State()
	if err != nil {
		return err
	}
	defer state.Close()
	for _, step := range []func(context.Context, *kuborepo.State) error{
		r.takePins, r.takeKeys, r.takeFiles, r.takeSettings,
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

func (r *run) takePins(ctx context.Context, state *kuborepo.State) error {
	return r.pinAll(ctx, func(ctx context.Context) error {
		return state.Pins(ctx, func(p pinner.Pinned, damage error) error {
			if damage != nil {
				return r.report(ctx, "a damaged pin", p.Name, damage)
			}
			options := api.PinOptions{Name: strings.ToValidUTF8(p.Name, "\uFFFD")}
			if p.Mode == pinner.Direct {
				options.Mode = api.PinModeDirect
			}
			return r.pinLocal(ctx, api.PinWithOpts(api.NewCid(p.Key), options))
		})
	})
}

// takeKeys imports the keys and their names. The old node's identity is used only as an IPNS key.
func (r *run) takeKeys(ctx context.Context, state *kuborepo.State) error {
	all, err := state.Keys()
	for _, k := range all {
		if k.Err == nil {
			k.Err = r.takeKey(ctx, state, k)
		}
		if err := r.report(ctx, "key "+k.Name, "", k.Err); err != nil {
			return err
		}
	}
	return r.report(ctx, "the keystore", "", err)
}

func (r *run) takeKey(ctx context.Context, state *kuborepo.State, k kuborepo.Key) error {
	id, err := peer.IDFromPrivateKey(k.Key)
	if err != nil {
		return err
	}
	var called string
	var known bool
	if err := r.retry(ctx, func() (err error) {
		called, known, err = r.o.Keys.Adopt(ctx, k.Name, k.Key, r.dry)
		return err
	}); err != nil {
		return err
	}
	if r.count(&r.now.Keys, known); called != k.Name {
		r.note("the key %s is called %s here, because its name is taken", k.Name, called)
	}
	record, err := state.Record(ctx, id)
	if record == nil {
		return err
	}
	if err := r.retry(ctx, func() (err error) {
		known, err = r.o.IPNS.Adopt(ctx, ipns.NameFromPeer(id), k.Key, record, r.dry)
		return err
	}); err != nil {
		return fmt.Errorf("publish its name: %w", err)
	}
	r.count(&r.now.Names, known)
	return nil
}

// portable lists the settings of a configuration that do not describe one machine or its network
// access.
func portable(conf map[string]any) []string {
	all := []string{"Ipns.RecordLifetime", "Ipns.RepublishPeriod", "Ipns.MaxCacheTTL",
		"Peering.Peers", "Pinning.RemoteServices"}
	imports, _ := conf["Import"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(imports)) {
		if !strings.HasPrefix(name, "FastProvide") {
			all = append(all, "Import."+name)
		}
	}
	return all
}

func unset(value any) bool {
	switch v := reflect.ValueOf(value); v.Kind() {
	case reflect.String, reflect.Slice, reflect.Map:
		return v.Len() == 0
	}
	return value == nil
}

// takeSettings imports the portable settings that the cluster has not set.
func (r *run) takeSettings(ctx context.Context, state *kuborepo.State) error {
	if err := r.retry(ctx, func() error { return r.o.Settings.Sync(ctx) }); err != nil {
		return err
	}
	for _, key := range portable(state.Config) {
		theirs, _ := common.MapGetKV(state.Config, key) // an absent one is unset
		ours, _ := r.o.Node.Repo.GetConfigKey(key)
		known := reflect.DeepEqual(ours, theirs)
		var err error
		switch {
		case unset(theirs):
			continue
		case !known && !unset(ours):
			r.note("the cluster keeps its own setting %s", key)
			continue
		case !known && !r.dry:
			err = r.retry(ctx, func() error { return r.set(ctx, key, theirs) })
		}
		if err == nil {
			r.count(&r.now.Settings, known)
		} else if err := r.report(ctx, "setting "+key, "", err); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) set(ctx context.Context, key string, value any) (failed error) {
	_, err := r.o.Settings.Change(ctx, func(dir string) bool {
		scratch, err := fsrepo.Open(dir)
		if failed = err; err == nil {
			failed = errors.Join(scratch.SetConfigKey(key, value), scratch.Close())
		}
		return failed == nil
	})
	return cmp.Or(err, failed)
}
