package config

import "github.com/underlay/underlay/internal/weburl"

// Mirror configures a volunteer: a peer that runs to mirror somebody else's content. The daemon
// checks the syntax of both fields, with the parsers of feature/mirrors.
type Mirror struct {
	// Source is a name, a CID or a URL. Its type hides the credentials of a URL.
	Source weburl.URL
	Part   string
}

func (m *Mirror) rows() []Setting {
	return []Setting{
		fixed(&m.Source, "mirror.source", "", nil,
			"Archive to mirror as a volunteer: an IPNS name, a DNSLink, a CID or the URL of a list. It "+
				"changes some defaults. The flag may be shortened to --mirror. See docs/use/volunteer.md."),
		fixed(&m.Part, "mirror.part", "", nil,
			"Part of the archive to begin with, such as 2/5; empty: a random one."),
	}
}

// IsVolunteer reports whether the settings name a source to mirror.
func (c Config) IsVolunteer() bool { return c.Mirror.Source != "" }

// useVolunteerDefaults keeps a volunteer from working for visitors, and from announcing every
// block. It changes only settings that the operator has not set.
func (c *Config) useVolunteerDefaults() {
	if !c.IsVolunteer() {
		return
	}
	if sourceOf(c.sources, "gateway.pinned_only") == "" {
		c.Gateway.PinnedOnly = true
	}
	defaults := map[string]any{"Provide.Strategy": "roots", "Swarm.RelayService.Enabled": false}
	if c.PublicNetwork { // this type also asks the public HTTP routers
		defaults["Routing.Type"] = "autoclient"
	}
	nested, _ := expandDotted(defaults) // no key is repeated
	c.IPFS = withDefaults(c.IPFS, nested)
}

// withDefaults adds the missing values to nested settings. An empty section, which is nil, gets all
// its defaults.
func withDefaults(settings, defaults map[string]any) map[string]any {
	if settings == nil {
		return defaults
	}
	for key, value := range defaults {
		own, isSet := settings[key]
		ownSection, ownIsSection := own.(map[string]any)
		if section, ok := value.(map[string]any); ok && (ownIsSection || own == nil) {
			settings[key] = withDefaults(ownSection, section)
		} else if !isSet {
			settings[key] = value
		}
	}
	return settings
}
