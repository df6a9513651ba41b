package main

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

// nextVersion is the release that this tree becomes with its tag.
const nextVersion = "0.9.0"

// version returns the tag of a release, or a development version before nextVersion.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return nextVersion + "-dev"
	}
	return versionOf(info)
}

func versionOf(info *debug.BuildInfo) string {
	settings := make(map[string]string)
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	commit := settings["vcs.revision"]
	// For a commit without a tag, Go invents a version from its time and hash.
	made := regexp.MustCompile(`-\d{14}-[0-9a-f]{12}|\.\d{14}-[0-9a-f]{12}|\+dirty$`)
	if v, ok := strings.CutPrefix(info.Main.Version, "v"); ok &&
		(commit == "" || !made.MatchString(v)) {
		return v
	}
	text := nextVersion + "-dev"
	if commit != "" {
		text += "." + commit[:min(len(commit), 10)]
	}
	return text
}

func versionCommand(env environment) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version of this program",
		RunE: func(cmd *cobra.Command, _ []string) error {
			text := version()
			if quiet, _ := cmd.Flags().GetBool("quiet"); !quiet {
				text = fmt.Sprintf("underlay %s (%s, %s/%s)", text, runtime.Version(), runtime.GOOS,
					runtime.GOARCH)
			}
			return env.printLine(text, nil)
		},
	}
}
