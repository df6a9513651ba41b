package config

import (
	"strings"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/spf13/pflag"

	"github.com/underlay/underlay/internal/weburl"
)

// BindFlags registers a flag for every setting. [Load] checks the values together with those of
// other sources, so parsing the command line never fails because of an invalid value.
func BindFlags(fs *pflag.FlagSet) {
	fs.SetNormalizeFunc(expandShortName)
	for _, s := range Settings() {
		v := &flagValue{def: s.Default, kind: "string"}
		usage := s.Doc
		switch s.field.(type) {
		case *time.Duration:
			v.kind = "duration"
		case *bool, *kuboconfig.Flag:
			v.kind = "bool"
		case *int:
			v.kind = "int"
		case *[]string:
			v.kind = "a,b,..."
		case *map[string]string, *map[string]Host:
			v.kind = "k=v,..."
		case *Secret, *weburl.URL:
			v.hidden = true
		case *[]weburl.URL:
			v.kind = "a,b,..."
			v.hidden = true
		case *KuboSettings:
			v.kind = "name=value"
			v.hidden = true
			usage = "Kubo's own settings, repeatable, for example Pubsub.Enabled=true; the value is JSON, " +
				"else text."
		}
		flag := fs.VarPF(v, s.Flag, "", usage+" ["+s.Env+"]")
		if v.kind == "bool" {
			flag.NoOptDefVal = "true"
		}
	}
}

// expandShortName lets --edge stand for --cluster-edge, and --mirror for --mirror-source.
func expandShortName(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "edge":
		return "cluster-edge"
	case "mirror":
		return "mirror-source"
	}
	return pflag.NormalizedName(name)
}

// flagValue keeps the occurrences of a flag in order, for Load to parse.
type flagValue struct {
	def, kind string
	hidden    bool // may hold a secret
	given     []string
}

// Set records one occurrence of the flag.
func (v *flagValue) Set(text string) error {
	v.given = append(v.given, text)
	return nil
}

// String returns the given values, or the default, for help and logs. Secrets are redacted.
func (v *flagValue) String() string {
	switch {
	case v.given == nil:
		return v.def
	case v.hidden:
		return redacted
	}
	return strings.Join(v.given, ",")
}

// Type returns the kind of value for the help text.
func (v *flagValue) Type() string { return v.kind }

// text joins the occurrences of a given flag. Lists and maps accumulate; for other values the last
// one wins.
func (v *flagValue) text() string {
	if strings.Contains(v.kind, ",") {
		return strings.Join(v.given, ",")
	}
	return v.given[len(v.given)-1]
}
