package moves

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/repo/common"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/underlay/underlay/peer/ipfs/kuborepo"
)

// portableKeys returns the keys of the kubo settings that an adoption imports. Settings for one
// machine or its network access are not among them.
func portableKeys(conf map[string]any) []string {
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

// isUnset reports whether a decoded JSON value is null or empty.
func isUnset(value any) bool {
	switch v := reflect.ValueOf(value); v.Kind() {
	case reflect.String, reflect.Slice, reflect.Map:
		return v.Len() == 0
	}
	return value == nil
}

// adoptSettings imports the portable settings that the cluster has not set.
func (r *run) adoptSettings(ctx context.Context, state *kuborepo.State) error {
	if err := r.retry(ctx, func() error { return r.o.Settings.Sync(ctx) }); err != nil {
		return err
	}
	for _, key := range portableKeys(state.Config) {
		theirs, _ := common.MapGetKV(state.Config, key) // on error the setting counts as unset
		err := r.adoptSetting(ctx, key, theirs)
		if err := r.report(ctx, "setting "+key, "", err); err != nil {
			return err
		}
	}
	return r.noteOtherSettings(state.Config)
}

// KuboReview compares a repository's configuration file with the peer's configuration. It
// returns, by path, a warning for each value that has no effect in a peer, and the paths of the
// other values that the node lacks. It leaves out kubo's defaults.
type KuboReview func(file map[string]any,
	node *kuboconfig.Config) (warnings map[string]string, differing []string)

// noteOtherSettings tells the user of the settings that an adoption leaves behind. The addresses
// and the store belong to the old node, so nobody expects them.
func (r *run) noteOtherSettings(file map[string]any) error {
	node, err := r.o.Node.Repo.Config()
	if err != nil || r.o.ReviewKubo == nil {
		return err
	}
	warnings, differing := r.o.ReviewKubo(file, node)
	portable := portableKeys(file)
	differing = slices.DeleteFunc(differing, func(key string) bool {
		return slices.Contains(portable, key) || strings.HasPrefix(key, "Addresses.") ||
			key == "Datastore.Spec"
	})
	if len(differing) > 0 {
		r.note("some settings are not imported; if you need them, use \"ipfs config\" or the section "+
			"ipfs of the peers' settings: %s", strings.Join(differing, ", "))
	}
	useless := slices.Sorted(maps.Keys(warnings))
	for _, key := range useless {
		r.o.Logger.Warn("a setting of an adopted repository does not apply", "setting", key,
			"reason", warnings[key])
	}
	if len(useless) > 0 {
		r.note("some settings have no effect in a peer, and its log names the alternatives: %s",
			strings.Join(useless, ", "))
	}
	return nil
}

func (r *run) adoptSetting(ctx context.Context, key string, theirs any) error {
	if isUnset(theirs) {
		return nil
	}
	// A missing setting returns an error and nil, which counts as unset.
	ours, _ := r.o.Node.Repo.GetConfigKey(key)
	known := reflect.DeepEqual(ours, theirs)
	if !known && !isUnset(ours) {
		r.note("the cluster keeps its own setting %s", key)
		return nil
	}
	if !known && !r.dry {
		if err := r.retry(ctx, func() error { return r.changeSetting(ctx, key, theirs) }); err != nil {
			return err
		}
	}
	r.count(&r.record.Settings, known)
	return nil
}

// changeSetting changes a setting on all members.
func (r *run) changeSetting(ctx context.Context, key string, value any) error {
	var editErr error
	_, err := r.o.Settings.Change(withAdoptAudit(ctx, "the setting "+key), func(dir string) bool {
		editErr = editConfig(dir, key, value)
		return editErr == nil
	})
	return cmp.Or(err, editErr)
}

// editConfig changes a setting of the repository in dir.
func editConfig(dir, key string, value any) error {
	repo, err := fsrepo.Open(dir)
	if err != nil {
		return err
	}
	err = repo.SetConfigKey(key, value)
	return errors.Join(err, repo.Close())
}
