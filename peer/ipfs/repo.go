package ipfs

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strconv"

	kuboconfig "github.com/ipfs/kubo/config"
	serialize "github.com/ipfs/kubo/config/serialize"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/ipfs/kubo/repo"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/peer/keycheck"
)

// openRepo opens the IPFS repository of the options, and creates it if absent. In kubo's config
// file, only the node's identity survives a restart. All other settings come from the defaults and
// the options.
func openRepo(o Options) (repo.Repo, error) {
	dir := o.Dir
	file := filepath.Join(dir, kuboconfig.DefaultConfigFile)
	exists := fsrepo.IsInitialized(dir)
	identity, err := nodeIdentity(file, exists, o.logger())
	if err != nil {
		return nil, err
	}
	conf, err := nodeConfig(identity, o.Public)
	if err != nil {
		return nil, err
	}
	if hasColdSpec(dir) {
		conf.Datastore.Spec = coldDatastoreSpec()
	}
	if o.Cold != nil {
		conf.Datastore.StorageMax = "" // only the store's limit applies, which may change at any time
	} else if conf.Datastore.StorageMax, err = volumeSize(dir); err != nil {
		return nil, err
	}
	tree, err := o.BuildConfig(conf)
	if err != nil {
		return nil, err
	}
	first, err := withoutOldStore(tree)
	if err == nil && !exists {
		err = initRepo(dir, first)
	}
	if err == nil {
		err = writeNodeConfig(file, first)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare IPFS repository %s: %w", dir, err)
	}
	for _, found := range []string{datastoreDir, pinDir} { // their content can be recovered
		if err := database.DiscardIfDamaged(filepath.Join(dir, found), o.logger()); err != nil {
			return nil, err
		}
	}
	packed, err := upgradeSpec(dir, tree)
	if err != nil {
		return nil, err
	}
	r, err := openStores(o, packed)
	if err != nil || reflect.DeepEqual(first, tree) {
		return r, err
	}
	if err := SetConfig(r, dir, tree); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// openStores opens the stores of a prepared repository. packed says whether its blocks are in
// packs.
func openStores(o Options, packed bool) (repo.Repo, error) {
	dir := o.Dir
	disks := cmp.Or(o.Disks, new(disk.Watch))
	volume := disks.Add(api.VolumePins, filepath.Join(dir, pinDir), disk.Patience)
	var pinFiles packs.PinFiles
	if packed {
		pinFiles = pinFilesOf(dir, volume)
	}
	removeSpareFiles(dir)
	r, err := fsrepo.Open(dir)
	createSpareFiles(dir)
	if err != nil {
		return nil, fmt.Errorf("open IPFS repository %s: %w", dir, err)
	}
	pins, err := openPinStore(dir, o.logger(), volume)
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	if !packed {
		return newNodeRepo(r, pins, volume), nil
	}
	store, err := blocks.Open(blocks.Options{Repo: dir, Limits: o.Space, Logger: o.logger(),
		PinFiles: pinFiles, OnPutError: o.OnPutError, Cold: o.Cold,
		Volume: disks.Add(api.VolumePacks, filepath.Join(dir, blocks.Dir), disk.Patience)})
	if err != nil {
		return nil, errors.Join(err, pins.Close(), r.Close())
	}
	return newNodeRepo(r, pins, volume).withPacks(store), nil
}

// nodeIdentity returns the identity in a configuration file. It makes a new one if that is missing
// or damaged, because the other members learn the new one automatically.
func nodeIdentity(file string, exists bool, log *slog.Logger) (kuboconfig.Identity, error) {
	if exists {
		old, err := readNodeIdentity(file)
		if !errors.Is(err, disk.ErrCorrupt) {
			return old, err
		}
		kept := file + ".damaged"
		if err := os.Rename(file, kept); err != nil {
			return old, fmt.Errorf("set damaged configuration aside: %w", err)
		}
		log.Error("the node gets a new identity, because its configuration is damaged", "kept", kept,
			"error", err)
	}
	identity, err := kuboconfig.CreateIdentity(io.Discard,
		[]options.KeyGenerateOption{options.Key.Type(options.Ed25519Key)})
	if err != nil {
		return identity, fmt.Errorf("make IPFS identity: %w", err)
	}
	return identity, nil
}

func readNodeIdentity(file string) (kuboconfig.Identity, error) {
	conf, err := serialize.Load(file)
	if err != nil {
		return kuboconfig.Identity{}, fmt.Errorf("read IPFS identity from %s: %w", file,
			disk.CorruptionOf(err))
	}
	key, err := conf.Identity.DecodePrivateKey("")
	if err == nil {
		err = keycheck.Verify(conf.Identity.PeerID, key)
	}
	if err != nil {
		return conf.Identity, fmt.Errorf("%w: IPFS identity in %s: %w", disk.ErrCorrupt, file, err)
	}
	return conf.Identity, nil
}

// nodeConfig returns the node's configuration before the user's settings.
func nodeConfig(identity kuboconfig.Identity, public bool) (*kuboconfig.Config, error) {
	conf, err := kuboconfig.InitWithIdentity(identity)
	if err != nil {
		return nil, fmt.Errorf("make IPFS configuration: %w", err)
	}
	conf.Datastore.Spec = datastoreSpec()
	// A key cache would keep writes from repairing damaged blocks.
	conf.Datastore.BlockKeyCacheSize = *kuboconfig.NewOptionalInteger(0)
	conf.Addresses.API = nil // the node serves neither; the caller may name its own listeners
	conf.Addresses.Gateway = nil
	conf.Discovery.MDNS.Enabled = false // the cluster connects the peers
	if public {
		joinPublicNetwork(conf)
	} else {
		leavePublicNetwork(conf)
	}
	return conf, nil
}

// volumeSize returns the size of the file system with the repository's blocks, in the form of
// kubo's StorageMax, so that the node may use all of it. With kubo's default of 10 GB no more pins
// would be placed here.
func volumeSize(repo string) (string, error) {
	volume, err := disk.Measure(filepath.Join(repo, blocks.Dir))
	if errors.Is(err, fs.ErrNotExist) { // the first start
		volume, err = disk.Measure(filepath.Dir(repo))
	}
	return fmt.Sprintf("%dB", volume.Size), err
}

// leavePublicNetwork switches off every way for a node to find or serve public nodes. The DHT
// stays, but only between the nodes of the peers, which may share a machine. Names need it.
func leavePublicNetwork(conf *kuboconfig.Config) {
	conf.Bootstrap = []string{}
	conf.DNS.Resolvers = map[string]string{}
	conf.Routing.Type = kuboconfig.NewOptionalString("dht")
	conf.Routing.LoopbackAddressesOnLanDHT = kuboconfig.True
	conf.Routing.DelegatedRouters = []string{}
	conf.Ipns.DelegatedPublishers = []string{}
	conf.AutoConf.Enabled = kuboconfig.False
	conf.AutoTLS.Enabled = kuboconfig.False
	conf.AutoNAT.ServiceMode = kuboconfig.AutoNATServiceDisabled
	conf.Provide.Enabled = kuboconfig.False
	conf.HTTPRetrieval.Enabled = kuboconfig.False
	conf.Swarm.DisableNatPortMap = true
	conf.Swarm.RelayClient.Enabled = kuboconfig.False
	conf.Swarm.RelayService.Enabled = kuboconfig.False
	conf.Swarm.EnableHolePunching = kuboconfig.False
}

// spareFiles is the number of empty files that reserve inodes for opening the repository. Kubo
// needs them for its lock and its write test. With them a peer starts on a disk without free
// inodes.
const spareFiles = 2

func spareFile(repo string, i int) string {
	return filepath.Join(repo, "spare."+strconv.Itoa(i))
}

func removeSpareFiles(repo string) {
	for i := range spareFiles {
		_ = os.Remove(spareFile(repo, i)) // it may be absent
	}
}

// createSpareFiles creates as many of the spare files as fit on the disk.
func createSpareFiles(repo string) {
	for i := range spareFiles {
		if f, err := os.Create(spareFile(repo, i)); err == nil {
			_ = f.Close()
		}
	}
}
