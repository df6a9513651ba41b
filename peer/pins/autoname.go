package pins

import (
	"maps"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// withAutoName gives an unnamed pin a name, and marks that name as automatic.
func withAutoName(pin clusterapi.Pin, name string) clusterapi.Pin {
	if pin.Name == "" && name != "" {
		pin.Name = name
		pin.Metadata = mergedMetadata(pin.Metadata, map[string]string{api.AutoNameKey: name})
	}
	return pin
}

// withoutNameMark returns metadata without the mark of an automatic name.
func withoutNameMark(metadata map[string]string) map[string]string {
	if _, marked := metadata[api.AutoNameKey]; marked {
		metadata = maps.Clone(metadata)
		delete(metadata, api.AutoNameKey)
	}
	return metadata
}

// mergedMetadata returns the pairs of both maps, and changes neither. The newer values win.
func mergedMetadata(older, newer map[string]string) map[string]string {
	if len(older) == 0 {
		return newer
	}
	merged := maps.Clone(older)
	maps.Copy(merged, newer)
	return merged
}
