package settings

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

const msgConflict = "ignoring the settings made through the API: they conflict with this peer's " +
	"configuration"

// LocalOptions configure a Local.
type LocalOptions struct {
	// File is where the peer keeps the current settings, sealed.
	File string
	// Write is atomic: after a power cut the file has the old content or the new.
	Write  func(file string, data []byte) error
	Public bool // the node joins the public network
	// Override applies the operator's own configuration; may be nil.
	Override func(*kuboconfig.Config) error
	// Validate lists the values that kubo would fail on or misread; may be nil. A change must not add
	// one. Those that the cluster has stored already stay until somebody changes them.
	Validate func(*kuboconfig.Config) []error
	Sealer   records.Sealer
	Logger   *slog.Logger
}

// Local is the part of the settings that needs no other peer: the peer's own layers, and the
// replicated settings of its last run. The node starts with them, before the cluster is reachable.
type Local struct {
	o       LocalOptions
	layers  layers
	overlay overlay // the current one
	tree    Tree    // the node's configuration
}

type savedSettings struct {
	Values []pinset.Value `json:"Values"`
}

// OpenLocal reads the settings of the peer's last run. Without the file the peer gets them from the
// cluster.
func OpenLocal(o LocalOptions) *Local {
	l := &Local{o: o, layers: layers{public: o.Public, override: o.Override, validate: o.Validate}}
	var content savedSettings
	err := readJSON(o.File, &content)
	if errors.Is(err, fs.ErrNotExist) {
		return l
	}
	if err != nil {
		o.Logger.Error("cannot read the saved settings; they will be fetched from the cluster",
			"file", o.File, "error", err)
		return l
	}
	l.overlay = l.read(content.Values)
	return l
}

// read decodes the cluster's values. It logs and skips unreadable ones, so that the peer can start.
func (l *Local) read(values []pinset.Value) overlay {
	shared, err := decodeOverlay(values, l.o.Sealer)
	if err != nil {
		l.o.Logger.Error("ignoring unreadable settings made through the API", "error", err)
	}
	return shared
}

// BuildConfig returns the configuration with which a node starts, made from its default one. It
// drops the replicated settings if they conflict with the operator's own configuration, which may
// be new. It is called once, before the peer uses its settings.
func (l *Local) BuildConfig(base *kuboconfig.Config) (map[string]any, error) {
	var err error
	l.layers.base, err = kuboconfig.ToMap(base)
	if err != nil {
		return nil, fmt.Errorf("arrange the configuration of the node: %w", err)
	}
	plain, err := l.layers.effective(overlay{})
	if err != nil {
		return nil, fmt.Errorf("apply the ipfs settings: %w", err)
	}
	l.tree, err = l.layers.effective(l.overlay)
	if err != nil {
		l.o.Logger.Error(msgConflict, "error", err)
		l.tree = plain
	}
	return l.tree, nil
}

// save stores the new current settings.
func (l *Local) save(values []pinset.Value) error {
	raw, err := json.Marshal(savedSettings{values})
	if err != nil {
		return fmt.Errorf("encode the current settings: %w", err)
	}
	return l.o.Write(l.o.File, raw)
}

// ReadChanged returns the part of a node's configuration file that was changed through the API. It
// takes the paths from LocalOptions.File, where only the values are sealed. Without that file it
// returns nil.
func ReadChanged(file, nodeFile string) (Tree, error) {
	var saved savedSettings
	if err := readJSON(file, &saved); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var node Tree
	if err := readJSON(nodeFile, &node); err != nil {
		return nil, err
	}
	var paths []Path
	for _, v := range saved.Values {
		if path, err := parseKey(v.Key); err == nil { // versionKey has no path
			paths = append(paths, path)
		}
	}
	return Apply(nil, copyPaths(nil, node, paths)), nil
}

func readJSON(file string, into any) error {
	raw, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("decode %s: %w", file, err)
	}
	return nil
}
