package settings

import (
	"context"
	"strings"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/restore"
)

// RestoreRules implements restore.RuleProvider. It only names the settings.
func (*Settings) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	return restore.DescribeOnly(func(key string, _ []byte) (kind, name string) {
		path, err := parseKey(key)
		if err != nil { // versionKey
			return "", ""
		}
		return "settings", strings.Join(path, ".")
	}, space.Setting), nil
}
