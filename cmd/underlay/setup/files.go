package setup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/textfile"
)

// carriedFile is a file that a setting names, and that every member needs. A ticket has its
// content.
type carriedFile struct {
	setting string
	name    string // beside the settings file, unless the setting names another place
	path    func(*config.Config) *string
	// inline returns the content if the settings hold it themselves. It may be nil.
	inline func(config.Config) config.Secret
}

func secretFile() carriedFile {
	return carriedFile{"cluster.secret_file", "secret",
		func(c *config.Config) *string { return &c.Cluster.SecretFile },
		func(c config.Config) config.Secret { return c.Cluster.Secret }}
}

func adminTokenFile() carriedFile {
	return carriedFile{"api.admin_token_file", "admin-token",
		func(c *config.Config) *string { return &c.API.AdminTokenFile },
		func(c config.Config) config.Secret { return c.API.AdminToken }}
}

func carriedFiles() []carriedFile {
	return []carriedFile{secretFile(), adminTokenFile(),
		{"api.metrics_token_file", "metrics-token",
			func(c *config.Config) *string { return &c.API.MetricsTokenFile }, nil},
		{"access.oidc.client_secret_file", "oidc-secret",
			func(c *config.Config) *string { return &c.Access.OIDC.ClientSecretFile }, nil},
		{"gateway.purge_token_file", "purge-token",
			func(c *config.Config) *string { return &c.Gateway.PurgeTokenFile }, nil},
		{"gateway.cloudflare_token_file", "cloudflare-token",
			func(c *config.Config) *string { return &c.Gateway.CloudflareTokenFile }, nil},
		{"gateway.acme_roots_file", "acme-roots.pem",
			func(c *config.Config) *string { return &c.Gateway.ACMERootsFile }, nil},
	}
}

// isCarried reports whether a setting names a carried file, or holds its content.
func isCarried(path string) bool {
	return slices.ContainsFunc(carriedFiles(), func(f carriedFile) bool {
		return f.setting == path || f.setting == path+"_file"
	})
}

// read returns the content by these settings, without surrounding space. It is nil if they have
// none.
func (f carriedFile) read(c config.Config) ([]byte, error) {
	if f.inline != nil && f.inline(c) != "" {
		return []byte(f.inline(c)), nil
	}
	if *f.path(&c) == "" {
		return nil, nil
	}
	data, err := textfile.Read(*f.path(&c))
	if data = bytes.TrimSpace(data); err == nil && len(data) == 0 {
		err = fmt.Errorf("%s is empty; fill it or delete it", *f.path(&c))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.setting, err)
	}
	return data, nil
}

// locate returns the settings with a place for the file, and the content that this host has for it.
// The content is nil if there is none yet.
func (p *plan) locate(f carriedFile) (config.Config, []byte, error) {
	c := p.now
	if *f.path(&c) == "" && (f.inline == nil || f.inline(c) == "") {
		*f.path(&c) = p.beside(f.name)
	}
	for _, planned := range p.files {
		if planned.path == *f.path(&c) {
			return c, bytes.TrimSpace(planned.data), nil
		}
	}
	data, err := f.read(c)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return c, data, err
}

// suggestFile makes the settings name a file, and creates it with data unless it exists. It returns
// the content that the peer will read, or nil after a conflict.
func (p *plan) suggestFile(f carriedFile, data []byte) []byte {
	c, have, err := p.locate(f)
	if err != nil {
		p.conflicts = append(p.conflicts, err)
		return nil
	}
	if *f.path(&c) != "" {
		p.set(f.setting, c)
	}
	if have != nil {
		return have
	}
	p.files = append(p.files, newFile{*f.path(&c), append(slices.Clip(data), '\n')})
	return data
}

// requireFile is like suggestFile, but other content is a conflict.
func (p *plan) requireFile(f carriedFile, data []byte, by string) {
	have := p.suggestFile(f, data)
	if have == nil || bytes.Equal(have, data) || f.setting == secretFile().setting &&
		p.sameCluster(have, data) {
		return
	}
	place := *f.path(&p.now)
	if place == "" {
		place = p.conf.Source(strings.TrimSuffix(f.setting, "_file"))
	}
	p.conflict("%s: %s differs from %s, and is never replaced; if it is wrong, remove it",
		f.setting, place, by)
}

func newSecret() []byte { return []byte(config.NewSecret()) }
