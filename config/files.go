package config

import (
	"fmt"
	"os"
	"slices"

	"github.com/underlay/underlay/internal/textfile"
)

// FileFaults reads the files that the settings name, except the TLS files of the API. A peer does
// not start with a fault in a required file. Each fault in an optional file names its consequence.
func (c Config) FileFaults() (required, optional []error) {
	g := c.Gateway
	required = slices.DeleteFunc([]error{
		errorOf(c.Cluster.ReadSecret()),
		errorOf(c.API.ReadAdminToken()),
		errorOf(c.API.ReadMetricsToken()),
		errorOf(c.Access.OIDC.ReadClientSecret()),
		errorOf(g.ReadACMERoots()),
		errorOf(readNamedFile("gateway.landing_page", g.LandingPage)),
		errorOf(readNamedFile("gateway.robots_file", g.RobotsFile)),
	}, func(err error) bool { return err == nil })
	for _, err := range []error{
		errorOf(readNamedFile("gateway.purge_token_file", g.PurgeTokenFile)),
		errorOf(readNamedFile("gateway.cloudflare_token_file", g.CloudflareTokenFile)),
	} {
		if err != nil {
			optional = append(optional,
				fmt.Errorf("%w; purges fail until the peer can read this file", err))
		}
	}
	if _, err := os.ReadDir(g.DenylistDir); err != nil && g.DenylistDir != "" {
		optional = append(optional,
			fmt.Errorf("gateway.denylist_dir: %w; none of its lists is in force", err))
	}
	return required, optional
}

func errorOf[T any](_ T, err error) error { return err }

// readNamedFile returns the text of the file that a setting names, or nil if it names none.
func readNamedFile(setting, file string) ([]byte, error) {
	if file == "" {
		return nil, nil
	}
	text, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", setting, err)
	}
	return text, nil
}
